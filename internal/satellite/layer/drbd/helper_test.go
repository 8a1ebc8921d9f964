package drbd_test

import (
	"bytes"
	"errors"
	"flag"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/test/tools"
)

var update = flag.Bool("update", false, "update the golden files")

// recordedDir is the directory with recorded output of the real DRBD tools.
const recordedDir = "testdata/recorded"

// readRecorded returns the content of a file in recordedDir.
func readRecorded(t testing.TB, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(recordedDir, name))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// checkGolden compares got with a golden file in testdata.
func checkGolden(t *testing.T, name string, got []byte) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		if err := os.WriteFile(path, got, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		t.Errorf("%s (-want +got):\n%s", name, diff)
	}
}

// realMinor is the minor number passed to the real drbdmeta. drbdmeta remembers device sizes by minor number,
// so this must be a number that no resource uses.
const realMinor = "1048573"

// runTool runs a real command and returns its output and exit code.
func runTool(t testing.TB, argv ...string) (out, errOut string, code int) {
	t.Helper()
	cmd := exec.Command(argv[0], argv[1:]...)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	cmd.Env = append(os.Environ(), "__DRBD_NODE__=n1")
	err := cmd.Run()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		return stdout.String(), stderr.String(), exit.ExitCode()
	}
	if err != nil {
		t.Fatal(err)
	}
	return stdout.String(), stderr.String(), 0
}

// needTool skips the test if a DRBD tool is not installed.
func needTool(t testing.TB, name string) {
	t.Helper()
	tools.Need(t, name)
}

// realTools returns the versions that the installed tools report.
func realTools(t testing.TB) drbd.Tools {
	t.Helper()
	needTool(t, "drbdadm")
	out, _, _ := runTool(t, "drbdadm", "--version")
	tools, err := drbdlayer.ParseAdmVersion(out)
	if err != nil {
		t.Fatal(err)
	}
	if !tools.Utils.AtLeast(drbd.Version{Major: 9, Minor: 22}) {
		t.Skipf("drbd-utils %s is too old for this test", tools.Utils)
	}
	return tools
}

func endpoint(addr string, port uint16) drbdlayer.Endpoint {
	return drbdlayer.Endpoint{Addr: netip.MustParseAddr(addr), Port: port}
}

// threeNodes returns a resource with two diskful nodes and one diskless node.
func threeNodes() drbdlayer.Resource {
	return drbdlayer.Resource{
		Name: "web", Secret: "c2VjcmV0c2VjcmV0c2Vj", Local: "alpha",
		Options: []drbdlayer.Option{{Name: "quorum", Value: "majority"}, {Name: "on-no-quorum", Value: "io-error"}},
		Nodes: []drbdlayer.Node{
			{Name: "gamma", Uname: "n3", NodeID: 2, Diskless: true, Endpoint: endpoint("10.0.0.3", 7002)},
			{Name: "alpha", Uname: "n1", NodeID: 0, Endpoint: endpoint("10.0.0.1", 7000)},
			{Name: "beta", Uname: "n2", NodeID: 1, Endpoint: endpoint("10.0.0.2", 7001)},
		},
		Volumes: []drbdlayer.Volume{{Number: 0, Minor: 1000, BackingPath: "/dev/vg/web_00000"}},
	}
}

var (
	debianTools = drbd.Tools{
		Kernel: drbd.Version{Major: 9, Minor: 2, Patch: 18},
		Utils:  drbd.Version{Major: 9, Minor: 22},
	}
	newestTools = drbd.Tools{
		Kernel: drbd.Version{Major: 9, Minor: 3, Patch: 3},
		Utils:  drbd.Version{Major: 9, Minor: 34},
	}
)
