package docs

import (
	"context"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/test/tools"
)

var (
	binaries   = flag.String("bin", "", "directory with the binaries and holdfast-demo; without it, no page is run")
	demoScript = flag.String("demo", "../demo/demo.sh", "script that starts and stops the demo")
	testbed    = flag.String("testbed", "", "shell file that adapts one page to a running Kubernetes testbed")
)

const (
	pageTimeout = 3 * time.Minute
	// defaultDemoDir is the directory that the pages name. The test replaces it with its own.
	defaultDemoDir = "/var/tmp/holdfast-demo"
)

// prelude defines one shell function for each kind of step, and a make that uses the existing binaries.
const prelude = `
_abort() { echo "FAILED at $_where: $1"; exit 1; }
_demo() { echo "\$ $1"; eval "$1" || _abort "exit code $?"; }
_fails() { echo "\$ $1"; if eval "$1"; then _abort "the command should have failed"; fi; }
_file() { mkdir -p "$(dirname "$2")" && printf %s "$1" >"$2" || _abort "cannot write $2"; }
_wait() {
	local deadline=$((SECONDS + ${wait_timeout:-90}))
	until eval "$1" >/dev/null 2>&1; do
		[ $SECONDS -lt $deadline ] || _abort "timed out waiting for: $1"
		sleep ${wait_interval:-0.1}
	done
}
make() {
	case "$*" in
	demo) "$_script" up ;;
	"demo SIM="*) "$_script" up "${2#SIM=}" ;;
	demo-down) "$_script" down ;;
	*) _abort "a page cannot run make $*" ;;
	esac
}
`

// TestPages runs each page that has commands for the demo.
func TestPages(t *testing.T) {
	tools.AnnounceFailure(t)
	if *binaries == "" {
		t.Skip("run 'make docs-test'")
	}
	// These ports are below the range of outgoing connections, and differ between concurrent test runs.
	port := 15000 + os.Getpid()%150*100
	forEachPage(t, func(t *testing.T, page string, steps []step) {
		if !slices.ContainsFunc(steps, func(s step) bool { return s.kind == kindDemo || s.kind == kindFails }) {
			t.Skip("the page has no commands for the demo")
		}
		port = nextFreePort(t, port)
		ownPort := port
		t.Parallel()
		if out, err := runPage(t, page, steps, ownPort); err != nil {
			// t.Error would keep this until all pages have ended, and an interruption would lose it.
			fmt.Printf("%s: %v\n%s\n", page, err, out)
			t.Fail()
		} else {
			t.Log(out)
		}
	})
}

// TestKubernetesPage runs the page after which the file in -testbed is named. k8s/testbed/test.sh calls it.
func TestKubernetesPage(t *testing.T) {
	if *testbed == "" {
		t.Skip("run 'make k8s-test' and 'make k8s-lab'")
	}
	script := ""
	forEachPage(t, func(t *testing.T, page string, steps []step) {
		if filepath.Base(t.Name())+".sh" == filepath.Base(*testbed) {
			script = prelude + ". " + quote(*testbed) + "\n" + stepCalls(page, steps)
		}
	})
	if script == "" {
		t.Fatalf("no page belongs to %s", *testbed)
	}
	shell := exec.CommandContext(t.Context(), "bash", "-c", script)
	shell.Stdout, shell.Stderr = os.Stdout, os.Stderr
	if err := shell.Run(); err != nil {
		t.Fatal(err)
	}
}

func nextFreePort(t *testing.T, after int) int {
	for port := after + 1; port < after+1000; port++ {
		if l, err := net.Listen("tcp", fmt.Sprint(":", port)); err == nil {
			l.Close()
			return port
		}
	}
	t.Fatal("no port is free")
	return 0
}

func runPage(t *testing.T, page string, steps []step, port int) (output string, err error) {
	// The path of t.TempDir can be too long for the demo's socket.
	work, err := os.MkdirTemp("", "docs")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(work)
	dir, script := filepath.Join(work, ".demo"), absolute(t, *demoScript)
	env := append(os.Environ(), "HOME="+work, "HOLDFAST_DEMO_DIR="+dir, "HOLDFAST_DEMO_BIN="+absolute(t, *binaries),
		fmt.Sprint("HOLDFAST_DEMO_PORT=", port), "_script="+script)
	defer func() {
		down := exec.Command(script, "down")
		down.Env = env
		if out, err := down.CombinedOutput(); err != nil {
			t.Errorf("cannot stop the demo: %v\n%s", err, out)
		}
	}()
	ctx, cancel := context.WithTimeout(t.Context(), pageTimeout)
	defer cancel()
	shell := exec.CommandContext(ctx, "bash", "-c", strings.ReplaceAll(pageScript(page, steps), defaultDemoDir, dir))
	shell.Dir, shell.Env, shell.WaitDelay = work, env, time.Second
	out, err := shell.CombinedOutput()
	return string(out), err
}

// pageScript returns the shell script for a page. It starts the demo unless the page does that.
func pageScript(page string, steps []step) string {
	script := prelude
	startsDemo := func(s step) bool {
		return s.kind == kindDemo && strings.HasPrefix(s.text+" ", "make demo ")
	}
	if !slices.ContainsFunc(steps, startsDemo) {
		script += `"$_script" start && . "$HOLDFAST_DEMO_DIR/env" || exit` + "\n"
	}
	return script + stepCalls(page, steps)
}

// stepCalls returns one call of a shell function for each step that a shell can run.
func stepCalls(page string, steps []step) (script string) {
	for _, s := range steps {
		if s.kind != kindLab && s.kind != kindManual {
			script += fmt.Sprintf("_where=%s:%d; _%s %s %s\n", page, s.line, s.kind, quote(s.text), quote(s.file))
		}
	}
	return script
}

func quote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }

func absolute(t *testing.T, path string) string {
	abs, err := filepath.Abs(path)
	if err != nil {
		t.Fatal(err)
	}
	return abs
}

func TestPageScriptStopsAtTheFirstSurprise(t *testing.T) {
	for _, tt := range []struct {
		step   step
		passes bool
	}{
		{step{kind: kindDemo, text: `test "$x" = 'a b'`}, true},
		{step{kind: kindDemo, text: "false"}, false},
		{step{kind: kindFails, text: "false"}, true},
		{step{kind: kindFails, text: "true"}, false},
		{step{kind: kindManual, text: "false"}, true},
	} {
		steps := []step{{kind: kindDemo, text: "make demo && x='a b'"}, tt.step, {kind: kindDemo, text: "true"}}
		shell := exec.Command("bash", "-c", pageScript("page.md", steps))
		shell.Env = append(os.Environ(), "_script=true")
		if out, err := shell.CombinedOutput(); (err == nil) != tt.passes {
			t.Errorf("%+v: %v\n%s", tt.step, err, out)
		}
	}
}
