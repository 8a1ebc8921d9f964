package bootstrap

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/holdfast-storage/holdfast/internal/controller/remoteshell"
	"github.com/holdfast-storage/holdfast/internal/shared/hostcheck"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// fixture is an installation on the hosts a and b, of which a test changes one aspect.
type fixture struct {
	Installer
	files fstest.MapFS
	// facts holds lines that override the output of the probe, by host.
	facts map[string]string
	// report is the result of the checks on host b.
	report hostcheck.Report
}

var errDeclined = errors.New("declined")

func newFixture(t *testing.T) *fixture {
	var archive bytes.Buffer
	zipped := gzip.NewWriter(&archive)
	files := tar.NewWriter(zipped)
	err := files.AddFS(fstest.MapFS{"holdfast-1.0.0-rc1/bin/holdfast-satellite": {Data: []byte("binary")}})
	if err := errors.Join(err, files.Close(), zipped.Close()); err != nil {
		t.Fatal(err)
	}
	f := &fixture{
		files:  fstest.MapFS{"holdfast-1.0.0-rc1-linux-amd64.tar.gz": {Data: archive.Bytes()}},
		facts:  map[string]string{},
		report: hostcheck.Report{Family: hostcheck.Debian},
	}
	for _, name := range []string{"client", "satellite", "controller"} {
		f.files["holdfast-"+name+"_1.0.0~rc1_amd64.deb"] = &fstest.MapFile{}
	}
	f.Installer = Installer{
		Options: Options{Nodes: []string{"a", "b"}, Controllers: 1, Devices: []string{"/dev/sdb"}},
		Release: f.files, Version: "1.0.0-rc1", Confirm: func() error { return errDeclined },
		Shell: remoteshell.Shell{
			SSH: []string{"ssh"},
			Run: func(_ context.Context, c hostio.Cmd) (hostio.Result, error) { return f.respond(t, c) },
		},
	}
	return f
}

// respond simulates the read-only scripts. Any other script would change a host, and fails the test.
func (f *fixture) respond(t *testing.T, c hostio.Cmd) (r hostio.Result, err error) {
	switch host, script := c.Argv[1], c.Argv[2]; {
	case host == "offline":
		r = hostio.Result{ExitCode: sshFailed, Stderr: []byte("No route to host")}
	case strings.Contains(script, "uname -n"):
		r.Stdout = fmt.Appendf(nil, "name=host-%s\nmachine=x86_64\naddress=10.0.0.%d\nsystemd=yes\n%s",
			host, host[0], f.facts[host])
	case strings.Contains(script, "mktemp") && host == "b":
		r.Stdout, err = json.Marshal(f.report)
	case strings.Contains(script, "mktemp"):
		r.Stdout = []byte(`{"family":"debian"}`)
	case strings.Contains(script, "cluster relay"):
		r.Stdout = []byte("HTTP/1.0 200 OK\r\n\r\n" + `{"cluster":"ours"}`)
	default:
		t.Errorf("a script ran on %s without confirmation: %s", host, script)
	}
	r.Stdout = append([]byte("Welcome!\n"+outputStart+"\n"), r.Stdout...)
	return r, err
}

func (f *fixture) markInstalled() {
	f.facts["a"], f.facts["b"] = "marker=id host-a\ndatabase=yes", "marker=id host-a"
	f.report.Cluster, f.report.PoolExists = "ours", true
}

func TestNothingChangesBeforeConfirmation(t *testing.T) {
	factOfB := func(fact string) func(*fixture) { return func(f *fixture) { f.facts["b"] = fact } }
	result := func(r hostcheck.Result) func(*fixture) {
		return func(f *fixture) { f.report.Results = []hostcheck.Result{r} }
	}
	const accepted = true
	for _, tc := range []struct {
		want     string
		change   func(*fixture)
		accepted bool
	}{
		{"format /dev/sdb", func(*fixture) {}, accepted},
		{"format /dev/sdc", func(f *fixture) { f.Devices = append(f.Devices, "b=/dev/sdc") }, accepted},
		{"files in", func(f *fixture) { f.Devices = nil }, accepted},
		{"keep the pool", (*fixture).markInstalled, accepted},
		{"satellite, lvm2", result(hostcheck.Result{Status: hostcheck.Failed, Package: "lvm2"}), accepted},
		{"unsynchronized", result(hostcheck.Result{Status: hostcheck.Warning, Message: "unsynchronized"}), accepted},

		{"not empty", result(hostcheck.Result{Status: hostcheck.Failed, Message: "not empty"}), false},
		{"not a host name", func(f *fixture) { f.Nodes[1] = "-oProxyCommand=x" }, false},
		{"listed twice", func(f *fixture) { f.Nodes[1] = "a" }, false},
		{"No route to host", func(f *fixture) { f.Nodes[0] = "offline" }, false},
		{"--controllers: 3", func(f *fixture) { f.Controllers = 3 }, false},
		{"not the path of a disk", func(f *fixture) { f.Devices[0] = "/dev/sdb;reboot" }, false},
		{"not the path of a disk", func(f *fixture) { f.Devices[0] = "" }, false},
		{"not in --nodes", func(f *fixture) { f.Devices[0] = "c=/dev/sdb" }, false},
		{"b has no device", func(f *fixture) { f.Devices[0] = "a=/dev/sdb" }, false},
		{"SHA256SUMS", func(f *fixture) { f.files["SHA256SUMS"] = &fstest.MapFile{} }, false},
		{"x86_64.rpm is missing", func(f *fixture) { f.report.Family = hostcheck.RHEL }, false},
		{"distribution is not supported", func(f *fixture) { f.report.Family = "" }, false},
		{"architecture", factOfB("machine=s390x"), false},
		{"systemd is not running", factOfB("systemd="), false},
		{"0.9.0 is installed", factOfB("version=0.9.0"), false},
		{"same host name", factOfB("name=HOST-A"), false},
		{"same address", factOfB("address=10.0.0.97"), false},
		{"other nodes cannot use", factOfB("address=127.0.1.1"), false},
		{"holdfast adopt", factOfB("linstor=yes"), false},
		{"a controller's database", factOfB("database=yes"), false},
		{"with host-c as its first host", factOfB("marker=other host-c"), false},
		{"has joined theirs", func(f *fixture) { f.report.Cluster = "theirs" }, false},
		{"has joined theirs", func(f *fixture) { f.markInstalled(); f.report.Cluster = "theirs" }, false},
		{"pool of another cluster", func(f *fixture) { f.report.PoolExists = true }, false},
		{"pool of another cluster", func(f *fixture) { f.markInstalled(); f.report.Cluster = "" }, false},
		{"pool of another cluster", func(f *fixture) { f.facts["b"], f.Devices = "files=yes", nil }, false},
		{"join token of theirs", func(f *fixture) { f.report.InvitedBy = "theirs" }, false},
		{"has resources", func(f *fixture) { f.report.Resources = 1 }, false},
		{"netcom.plain", func(f *fixture) { f.report.HasCustomLink = true }, false},
		{"a controller's database", func(f *fixture) { f.markInstalled(); f.facts["b"] += "\ndatabase=yes" }, false},
		{"list host-a first", func(f *fixture) { f.markInstalled(); f.Nodes = []string{"b", "a"} }, false},
	} {
		t.Run(tc.want, func(t *testing.T) {
			var out strings.Builder
			f := newFixture(t)
			f.Out = &out
			tc.change(f)
			err := f.Run(t.Context())
			if errors.Is(err, errDeclined) != tc.accepted || !strings.Contains(fmt.Sprint(&out, err), tc.want) {
				t.Errorf("want accepted=%v, got %v after:\n%s", tc.accepted, err, &out)
			}
		})
	}
}
