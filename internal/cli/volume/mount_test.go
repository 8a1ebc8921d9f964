package volume

import (
	"context"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/cli"
)

// mountCluster simulates a controller with the resource db, and the satellite binary of the node here.
type mountCluster struct {
	// local and other are the fields of the replicas, or empty if there is none.
	local, other string
	// failing is the subcommand of the satellite that fails.
	failing string
	// mounted replaces local once the volume has been mounted.
	mounted string
	log     []string
}

const (
	overDRBD    = `"layer_object":{"type":"DRBD"},"volumes":[{"device_path":"/dev/drbd1","uuid":"u1"}]`
	overStorage = `"volumes":[{"device_path":"/dev/loop1","uuid":"u1","storage_pool_name":"data"}]`
	forMount    = overDRBD + `,"flags":["DISKLESS"],"props":{"` + propAttached + `":"true"}`
)

func (c *mountCluster) RoundTrip(r *http.Request) (*http.Response, error) {
	body := `{"name":"db"}`
	switch path := r.URL.Path; {
	case r.Method != http.MethodGet:
		c.log, c.local, body = append(c.log, r.Method), forMount, "[]"
	case path == "/v1/nodes":
		body = `[{"name":"here","connection_status":"ONLINE","props":{"NodeUname":"here"}}]`
	case strings.HasSuffix(path, "/storage-pools/shared"):
		body = `{"shared_space":"san"}`
	case path == "/v1/view/resources":
		var list []string
		for node, fields := range map[string]string{"here": c.local, "there": c.other} {
			if fields != "" {
				list = append(list, `{"name":"db","node_name":"`+node+`",`+fields+"}")
			}
		}
		body = "[" + strings.Join(list, ",") + "]"
	}
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(body)), Request: r}, nil
}

func (c *mountCluster) satellite(_ context.Context, words []string) error {
	c.log = append(c.log, words[0])
	if last := words[len(words)-1]; last == "--at-boot=false" {
		c.log = append(c.log, last)
	}
	if words[0] == "mount-volume" && c.mounted != "" {
		c.local = c.mounted
	}
	if words[0] == c.failing {
		return cli.Exitf(1, "refused")
	}
	return nil
}

func TestMountRequests(t *testing.T) {
	root := t.TempDir()
	if err := os.MkdirAll(filepath.Join(root, "proc/sys/kernel"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(root, "proc/sys/kernel/hostname"), []byte("here\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	const mount, unmount = "volume mount db /mnt", "volume unmount db"
	for _, tc := range []struct {
		command    string
		cluster    mountCluster
		log, error string
	}{
		{mount, mountCluster{local: overStorage}, "check-mount mount-volume", ""},
		{mount, mountCluster{local: strings.Replace(overStorage, "data", "shared", 1)},
			"check-mount mount-volume --at-boot=false", ""},
		{mount, mountCluster{other: overDRBD}, "check-mount POST PUT mount-volume", ""},
		{"--dry-run " + mount, mountCluster{other: overDRBD}, "check-mount", ""},
		{mount, mountCluster{other: overDRBD, failing: "check-mount"}, "check-mount", "refused"},
		{mount, mountCluster{other: overDRBD, failing: "mount-volume"},
			"check-mount POST PUT mount-volume DELETE", "refused"},
		{mount, mountCluster{local: overStorage, mounted: overStorage + `,"flags":["DELETE"]`},
			"check-mount mount-volume unmount-volume", "deletion or rollback began"},
		{mount, mountCluster{other: overStorage}, "", "Run the command on node 'there'"},
		{mount, mountCluster{local: overDRBD, other: `"state":{"in_use":true}`}, "", "in use on node 'there'"},
		{mount, mountCluster{local: overStorage + `,"flags":["INACTIVE"]`}, "check-mount", "not ready"},
		{mount, mountCluster{local: `"volumes":[{"reports":[{"message":"It is locked."}]}]`}, "check-mount", "locked"},
		{unmount, mountCluster{local: forMount}, "unmount-volume DELETE", ""},
		{unmount, mountCluster{local: overDRBD + `,"flags":["DISKLESS"]`}, "unmount-volume", ""},
		{unmount, mountCluster{local: strings.Replace(forMount, `"DISKLESS"`, "", 1)}, "unmount-volume", ""},
	} {
		var stderr strings.Builder
		app := &cli.App{Prog: "holdfast", Commands: []*cli.Command{Command()}, Env: cli.Env{
			Out: io.Discard, Err: &stderr, Getenv: func(string) string { return "" }, Files: cli.Files{Root: root},
			Now: time.Now, Sleep: func(time.Duration) {}, Transport: &tc.cluster, RunSatellite: tc.cluster.satellite,
		}}
		code := app.Run(t.Context(), strings.Fields(tc.command))
		if (code == 0) != (tc.error == "") || !strings.Contains(stderr.String(), tc.error) ||
			strings.Join(tc.cluster.log, " ") != tc.log {
			t.Errorf("%s on %+v: exit code %d, %s; want %q, %q",
				tc.command, tc.cluster, code, &stderr, tc.log, tc.error)
		}
	}
}
