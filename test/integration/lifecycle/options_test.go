package lifecycle_test

import (
	"context"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// optionEndpoints maps each class of object to the method and path that set its properties.
var optionEndpoints = map[prop.Class][2]string{
	prop.Controller:         {"POST", "/v1/controller/properties"},
	prop.Node:               {"PUT", "/v1/nodes/n1"},
	prop.ResourceGroup:      {"PUT", "/v1/resource-groups/opts"},
	prop.VolumeGroup:        {"PUT", "/v1/resource-groups/opts/volume-groups/0"},
	prop.ResourceDefinition: {"PUT", "/v1/resource-definitions/data"},
	prop.VolumeDefinition:   {"PUT", "/v1/resource-definitions/data/volume-definitions/0"},
	prop.Resource:           {"PUT", "/v1/resource-definitions/data/resources/n1"},
	prop.Volume:             {"PUT", "/v1/resource-definitions/data/resources/n1/volumes/0"},
	prop.NodeConnection:     {"PUT", "/v1/node-connections/n1/n2"},
	prop.ResourceConnection: {"PUT", "/v1/resource-definitions/data/resource-connections/n1/n2"},
}

// optionValues holds test values for the options that accept free text.
var optionValues = map[string]string{"on-congestion": "block", "tls-certificate": "1", "tls-keyring": "2",
	"tls-privkey": "3", "cpu-mask": "f", "verify-alg": "md5", "csums-alg": "md5", "data-integrity-alg": "md5",
	"cram-hmac-alg": "sha256", "transport": "tcp", "shared-secret": "c29tZXRoaW5n", "bitmap": "yes",
	"quorum":                    "majority",
	"quorum-minimum-redundancy": "majority", "block-size": "4096", "auto-promote": "yes"}

// testValuesFor returns a test value for every DRBD option that a class of object accepts.
func testValuesFor(class prop.Class) map[string]string {
	out := map[string]string{}
	for _, p := range prop.List(class) {
		parts := strings.Split(p.Key, "/")
		isDRBDOption := len(parts) == 3 && parts[0] == "DrbdOptions"
		if !isDRBDOption || strings.HasPrefix(parts[1], "Proxy") || p.ReadOnlyReason != "" {
			continue
		}
		if parts[2] == "resync-after" || (class == prop.Node && parts[2] == "quorum") {
			continue // resync-after names another volume; quorum is set for all nodes at once
		}
		value, preset := optionValues[parts[2]]
		switch r := p.Constraint; {
		case preset:
		case len(r.Symbols) > 0:
			value = r.Symbols[len(r.Symbols)-1]
		case r.Kind == prop.KindYesNo && p.Default == "yes":
			value = "no"
		case r.Kind == prop.KindYesNo:
			value = "yes"
		case r.Kind == prop.KindRange && strconv.FormatInt(r.Min, 10) == p.Default:
			value = strconv.FormatInt(r.Max, 10)
		case r.Kind == prop.KindRange:
			value = strconv.FormatInt(r.Min, 10)
		default:
			value = "/bin/true"
		}
		out[p.Key] = value
	}
	return out
}

// readResourceFile returns the DRBD resource file of "data" on a node, starting at the resource's name.
func readResourceFile(t *testing.T, c *clustertest.Cluster, node string) string {
	t.Helper()
	text, err := c.Node(node).Machine.ReadFile(context.Background(), "/var/lib/linstor.d/data.res")
	if err != nil {
		t.Fatal(err)
	}
	_, body, _ := strings.Cut(string(text), "resource \"")
	return body
}

// TestEveryOptionOnEveryObject sets each DRBD option on each object that accepts it. The option must be
// refused, appear in the DRBD resource file or raise an alert, and unsetting it must restore the file.
func TestEveryOptionOnEveryObject(t *testing.T) {
	utils := installedUtils()
	for _, class := range prop.Classes() {
		values := testValuesFor(class)
		if len(values) == 0 {
			continue
		}
		rounds := map[string]map[string]string{string(class): values}
		const keyTLS = "DrbdOptions/Net/tls" // cannot be combined with several other options
		if value, ok := values[keyTLS]; ok {
			delete(values, keyTLS)
			rounds[string(class)+"-TLS"] = map[string]string{keyTLS: value}
		}
		for name, values := range rounds {
			t.Run(name, func(t *testing.T) {
				var text string
				synctest.Test(t, func(t *testing.T) { text = setAndUnsetOptions(t, class, values, utils) })
				parseWithDrbdadm(t, text)
			})
		}
	}
}

func setAndUnsetOptions(t *testing.T, class prop.Class, values map[string]string, utils string) string {
	endpoint, ok := optionEndpoints[class]
	if !ok {
		t.Fatalf("%s accepts DRBD options but is missing from optionEndpoints", class)
	}
	c := clustertest.WithDRBD(t, 2)
	defer c.Close()
	for _, node := range []string{"n1", "n2"} {
		c.Node(node).Stop()
		c.Node(node).DRBD.Utils = utils
	}
	c.PowerOn("n1", "n2")
	count := v1.FlexInt(2)
	c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{
		Name:         "opts",
		SelectFilter: &v1.AutoSelectFilter{PlaceCount: &count},
	})
	c.Must("POST", "/v1/resource-groups/opts/volume-groups", v1.VolumeGroup{})
	c.Spawn("opts", "data")
	c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
	time.Sleep(time.Minute) // simulated time
	before, defaults := readResourceFile(t, c, "n1"), c.World().Props()
	for _, key := range slices.Sorted(maps.Keys(values)) {
		status, answer := c.Call(endpoint[0], endpoint[1]+"?dry_run=true",
			v1.VolumeModify{OverrideProps: map[string]string{key: values[key]}})
		isRefused := strings.Contains(string(answer), "cannot apply "+key) ||
			strings.Contains(string(answer), "cannot switch the existing connection")
		if status >= http.StatusBadRequest && isRefused {
			delete(values, key)
		}
	}
	c.Must(endpoint[0], endpoint[1], v1.VolumeModify{OverrideProps: values})
	time.Sleep(time.Minute) // simulated time
	text := readResourceFile(t, c, "n1")
	st, _ := c.World().ResourceStatus.Get("data", "n1")
	alerts := c.AlertsOfKind(v1.AlertConfig)
	for key, value := range values {
		name := key[strings.LastIndexByte(key, '/')+1:]
		written := strings.Contains(text, " "+name+" "+value+";") || strings.Contains(text, " "+name+" \""+value+"\";")
		warned := slices.ContainsFunc(alerts, func(a v1.Alert) bool { return strings.Contains(a.Cause, " "+name+" ") })
		// The satellite turns this one off without the file.
		if written == warned && (name != drbd.ResyncWithoutReplication || value != "no") {
			t.Errorf("%s = %s: in the file %v, warned %v", key, value, written, warned)
		}
	}
	if st.Problem != nil {
		t.Errorf("the replica has a problem: %+v", st.Problem)
	}
	undo := v1.VolumeModify{OverrideProps: map[string]string{}}
	for key := range values {
		if value, hadValue := defaults[key]; hadValue && class == prop.Controller {
			undo.OverrideProps[key] = value
		} else {
			undo.DeleteProps = append(undo.DeleteProps, key)
		}
	}
	c.Must(endpoint[0], endpoint[1], undo)
	time.Sleep(time.Minute) // simulated time
	if after := readResourceFile(t, c, "n1"); after != before {
		t.Errorf("file after unsetting all options:\n%s\nwant:\n%s", after, before)
	}
	return "resource \"" + text
}

// parseWithDrbdadm checks that the real drbdadm can parse a resource file, if drbdadm is available.
func parseWithDrbdadm(t *testing.T, text string) {
	t.Helper()
	if !tools.Have("drbdadm") {
		t.Log("skipping the check with the real drbdadm: it is not installed, or the test is not running as root")
		return
	}
	path := filepath.Join(t.TempDir(), "data.res")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("drbdadm", "-c", path, "dump", "data")
	cmd.Env = append(os.Environ(), "__DRBD_NODE__=n1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("drbdadm cannot parse the file: %v\n%s\n%s", err, out, text)
	}
}

// installedUtils returns the version of the drbdadm that parses the files, or "" for the default of the simulator.
func installedUtils() string {
	out, _ := exec.Command("drbdadm", "--version").Output() // empty if it is not installed
	_, rest, _ := strings.Cut(string(out), "DRBDADM_VERSION=")
	version, _, _ := strings.Cut(rest, "\n")
	return version
}
