package all_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/all"
	"github.com/holdfast-storage/holdfast/internal/cli/clitest"
)

var update = flag.Bool("update", false, "rewrite the golden files in the scripts")

func TestMain(m *testing.M) {
	run := func() { os.Exit(all.Main("1.0.0")) }
	time.Local = time.UTC // in-process commands must use the same time zone as executed commands
	testscript.Main(m, map[string]func(){"holdfast": run, "linstor": run, "linstor-gateway": run})
}

type serverKey struct{}

// TestScripts runs the scripts in testdata/script, each with its own fake controller.
// The scripts can use these commands in addition to the standard commands:
//
//	cli ARGS...                      run the client in-process, which is faster than exec linstor
//	code N cli ARGS...               like cli, but require the exit code N
//	requests                         print the requests received since the last use of this command
//	respond METHOD PATH STATUS FILE  set the response to a request
func TestScripts(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Dir:           "testdata/script",
		UpdateScripts: *update,
		Setup: func(e *testscript.Env) error {
			s := clitest.New()
			e.Defer(s.Close)
			e.Values[serverKey{}] = s
			e.Setenv("LS_CONTROLLERS", s.Address())
			e.Setenv("TZ", "UTC")
			e.Setenv("LC_ALL", "C.UTF-8")
			e.Setenv("COLUMNS", "80")
			e.Setenv("GORACE", "atexit_sleep_ms=0") // otherwise each exec takes an extra second with -race
			e.Setenv("HOME", e.WorkDir)
			return nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"cli": func(ts *testscript.TestScript, neg bool, a []string) {
				if code := inProcessApp(ts).Run(context.Background(), a); (code != 0) != neg {
					ts.Fatalf("exit code %d", code)
				}
			},
			"requests": func(ts *testscript.TestScript, _ bool, _ []string) {
				fmt.Fprint(ts.Stdout(), ts.Value(serverKey{}).(*clitest.Server).Requests())
			},
			"code": func(ts *testscript.TestScript, _ bool, a []string) {
				want, err := strconv.Atoi(a[0])
				ts.Check(err)
				if got := inProcessApp(ts).Run(context.Background(), a[2:]); got != want {
					ts.Fatalf("exit code %d, want %d", got, want)
				}
			},
			"respond": func(ts *testscript.TestScript, _ bool, a []string) {
				if len(a) != 4 {
					ts.Fatalf("usage: respond METHOD PATH STATUS FILE")
				}
				status, err := strconv.Atoi(a[2])
				ts.Check(err)
				ts.Value(serverKey{}).(*clitest.Server).Respond(a[0], a[1], status, []byte(ts.ReadFile(a[3])))
			},
		},
	})
}

// inProcessApp returns a client that uses the script's environment and has no terminal for input.
// Its output is colored as on a terminal.
func inProcessApp(ts *testscript.TestScript) *cli.App {
	errNoTerminal := errors.New("there is no terminal")
	return &cli.App{Prog: "linstor", Version: "linstor-client 1.0.0", Commands: all.Commands(), Env: cli.Env{
		Out: ts.Stdout(), Err: ts.Stderr(), In: strings.NewReader(""), Getenv: ts.Getenv, Width: 80,
		OutTTY: true, Now: time.Now, Sleep: time.Sleep, Files: cli.Files{Root: ts.Getenv("WORK")},
		ReadPassword: func(string) (string, error) { return "", errNoTerminal },
		Edit:         func([]byte) ([]byte, error) { return nil, errNoTerminal },
		LookupHost:   func(string) ([]string, error) { return nil, errNoTerminal },
	}}
}
