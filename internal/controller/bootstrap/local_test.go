package bootstrap

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/controller/remoteshell"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/hostcheck"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// localShell simulates the read-only scripts on a host without systemd and reflinks. facts override the probe.
func localShell(t *testing.T, uid, facts string, report hostcheck.Report) remoteshell.Shell {
	return remoteshell.Shell{Run: func(_ context.Context, c hostio.Cmd) (r hostio.Result, err error) {
		switch script := c.Argv[2]; {
		case strings.Contains(script, "id -u"):
			r.Stdout = []byte(uid + "\n")
		case strings.Contains(script, "uname -n"):
			r.Stdout = []byte("name=box\nfree=9000\nloop=yes\ndm=yes\nxfs=yes\nmkfs=yes\n" + facts)
		case strings.Contains(script, "holdfast-satellite check"):
			r.Stdout, err = json.Marshal(report)
		default:
			t.Errorf("a script has changed the host: %s", script)
		}
		r.Stdout = append([]byte(outputStart+"\n"), r.Stdout...)
		return r, err
	}}
}

func TestLocalChecks(t *testing.T) {
	failed := func(name string) hostcheck.Result {
		return hostcheck.Result{Name: name, Status: hostcheck.Failed, Message: name + " is bad", Package: "any"}
	}
	for _, tc := range []struct {
		want, uid, facts, device string
		result                   hostcheck.Result
		accepted                 bool
	}{
		{want: "reserve 4 GiB", result: failed("DRBD module"), accepted: true},
		{want: "reserve 20 GiB", facts: "free=900000", result: failed("lvm"), accepted: true},
		{want: "files in", facts: "reflink=yes\nmkfs=", accepted: true},
		{want: "files in", facts: "mounted=yes", accepted: true},
		{want: "files in", facts: "image=yes\nmarker=id box", accepted: true},
		{want: "format /dev/sdb", device: "/dev/sdb", facts: "loop=", accepted: true},

		{want: "needs root", uid: "1000"},
		{want: "modprobe loop", facts: "loop="},
		{want: "xfsprogs", facts: "mkfs="},
		{want: "free 48 MiB", facts: "free=2000"},
		{want: "pool of another cluster", facts: "image=yes"},
		{want: "pool of another cluster", facts: "files=yes"},
		{want: "would hide the files", facts: "image=yes\nfiles=yes\nmarker=id box"},
		{want: "hostname old", facts: "marker=id old"},
		{want: "use that cluster", facts: "database=yes"},
		{want: "make install", facts: "systemd=yes"},
		{want: "no device mapper", device: "/dev/sdb", facts: "dm="},
		{want: "disks is bad", device: "/dev/sdb", result: failed("disks")},
		{want: "lvm is bad", device: "/dev/sdb", result: failed("lvm")},
		{want: "demo-down", result: hostcheck.Result{
			Name: "port 3370", Status: hostcheck.OK, Message: hostcheck.UsedByHoldfast,
		}},
	} {
		t.Run(tc.want, func(t *testing.T) {
			var out strings.Builder
			if tc.uid == "" {
				tc.uid = "0"
			}
			// A refused host must stay unchanged even without a dry run.
			in := Installer{
				Options: Options{Local: true, Controllers: 1, Devices: strings.Fields(tc.device), DryRun: tc.accepted},
				Shell:   localShell(t, tc.uid, tc.facts, hostcheck.Report{Results: []hostcheck.Result{tc.result}}),
				Out:     &out,
			}
			err := in.Run(t.Context())
			if (err == nil) != tc.accepted || !strings.Contains(fmt.Sprint(&out, err), tc.want) {
				t.Errorf("want accepted=%v, got %v after:\n%s", tc.accepted, err, &out)
			}
		})
	}
}

func TestLocalAsksBeforeFormatting(t *testing.T) {
	in := Installer{
		Options: Options{Local: true, Controllers: 1, Devices: []string{"/dev/sdb"}},
		Shell:   localShell(t, "0", "", hostcheck.Report{}), Out: io.Discard,
		Confirm: func() error { return errDeclined },
	}
	if err := in.Run(t.Context()); err == nil {
		t.Error("the disk was accepted without confirmation")
	}
}

// recordingAPI responds to every read with one object, and records the changes.
type recordingAPI struct{ object, changes string }

func (a *recordingAPI) RoundTrip(r *http.Request) (*http.Response, error) {
	body := a.object
	if r.Method != http.MethodGet {
		sent, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, err
		}
		a.changes, body = a.changes+string(sent), "[]"
	}
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(body)), Request: r}, nil
}

func TestChangesToExistingObjects(t *testing.T) {
	group := func(in *Installer) error { return in.configureDefaultGroup(t.Context()) }
	node := func(in *Installer) error { return in.registerNode(t.Context(), in.first()) }
	const single = `{"net_interfaces":[{"name":"default","address":"127.0.0.1"}]}`
	for name, tc := range map[string]struct {
		run            func(*Installer) error
		object, want   string
		local, hasDRBD bool
	}{
		"with DRBD":        {run: group, object: "{}", hasDRBD: true, want: `"layer_stack":["DRBD","STORAGE"]`},
		"without DRBD":     {run: group, object: "{}", want: `"layer_stack":["` + string(v1.LayerTypeStorage)},
		"configured group": {run: group, object: `{"select_filter":{"storage_pool":"data","place_count":3}}`},
		"growing":          {run: node, object: single, want: `"address":"10.0.0.1"`},
		"repeated":         {run: node, object: single, local: true},
		"grown":            {run: node, object: strings.ReplaceAll(single, localAddress, "10.0.0.1")},
	} {
		t.Run(name, func(t *testing.T) {
			recorder := &recordingAPI{object: tc.object}
			api, err := client.New(client.Config{Transport: recorder})
			if err != nil {
				t.Fatal(err)
			}
			err = tc.run(&Installer{Options: Options{Local: tc.local}, api: api,
				hosts: []*host{{name: "box", address: "10.0.0.1", hasDRBD: tc.hasDRBD}}})
			got := recorder.changes
			if err != nil || !strings.Contains(got, tc.want) || (got == "") != (tc.want == "") {
				t.Errorf("changes = %q, %v; want %q", got, err, tc.want)
			}
		})
	}
}

func TestFailedTestVolumeOfExistingCluster(t *testing.T) {
	in := Installer{Options: Options{Local: true}, hosts: []*host{{}}}
	in.first().report.Cluster = "id"
	steps := in.steps()
	for i, s := range steps {
		got, _ := apierror.As(in.stepError(s, io.EOF))
		if strings.Contains(got.Correction, "are running") != (i == len(steps)-1) {
			t.Errorf("%s: %s", s.title, got.Correction)
		}
	}
}
