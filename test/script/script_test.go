package script

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

var update = flag.Bool("update", false, "rewrite the golden files in the scripts")

// TestScripts runs the scripts in testdata, each with its own hosts. In addition to the standard
// testscript commands, scripts can use:
//
//	controller start [ARGS...]     start holdfast-controller and wait until it responds
//	controller kill|stop           stop it with SIGKILL or SIGTERM
//	satellite NAME...              create simulated hosts with /pool and start their satellites
//	satellite -stop NAME...        kill the satellites; their hosts keep running
//	satellite -start NAME...       restart them
//	cluster NAME...                all of the above, plus nodes, a storage pool "pool" on each,
//	                               and a resource group "grp" with two replicas
//	cluster -replicated NAME...    the same, with DRBD and LUKS on the hosts and DRBD in the group
//	network cut|heal A B           partition or reconnect two hosts for DRBD
//	network hold|resync            pause or finish resyncs
//	host NAME VERB ARGS...         act on a host; see verbs
//	stranger NAME KIND             start a server that is not a satellite; see strangerKinds
//	linstor|holdfast ARGS...       run the CLI
//	code N CMD ARGS...             run a binary and expect exit code N
//	await [-gone] RE CMD ARGS...   repeat a command until its output matches, or stops matching
//	damage FILE TEXT               overwrite every occurrence of TEXT in a file
//
// $CONTROLLER, $PORT, $DB and $IP_NAME hold the script's addresses and files.
func TestScripts(t *testing.T) {
	bin := build(t)
	testscript.Run(t, testscript.Params{
		Dir:           "testdata",
		UpdateScripts: *update, ContinueOnError: *update,
		Setup: func(e *testscript.Env) error {
			isBasic := slices.Contains([]string{"script-first-steps", "script-restart"}, filepath.Base(e.WorkDir))
			if testing.Short() && !isBasic {
				e.T().Skip("runs in make test-full: make test runs the binaries only with the basic scripts")
			}
			return setup(e, bin)
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"controller": controllerCmd,
			"satellite":  satelliteCmd,
			"cluster":    clusterCmd,
			"host":       hostCmd,
			"network":    networkCmd,
			"stranger":   strangerCmd,
			"linstor":    binaryCmd("linstor"),
			"holdfast":   binaryCmd("holdfast"),
			"code":       codeCmd,
			"await":      awaitCmd,
			"damage":     damageCmd,
		},
	})
}

// build builds the binaries, with the race detector if the test itself uses it.
func build(t *testing.T) string {
	dir := t.TempDir()
	args := []string{"build", "-ldflags=-s -w", "-o", dir + string(filepath.Separator)}
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, debug.BuildSetting{
		Key:   "-race",
		Value: "true",
	}) {
		args = append(args, "-race")
	}
	cmd := exec.Command("go", append(args, "./cmd/...")...)
	cmd.Dir = "../.."
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build the binaries: %v\n%s", err, out)
	}
	if err := os.Symlink("holdfast", filepath.Join(dir, "linstor")); err != nil {
		t.Fatal(err)
	}
	return dir
}
