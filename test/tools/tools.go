// Package tools lets tests check for the system tools that they need. A test that needs a missing tool is
// skipped on a developer's host. test/run.sh installs the tools and sets HOLDFAST_NEED_TOOLS, which turns a
// missing tool into a failure.
package tools

import (
	"os"
	"os/exec"
	"testing"
)

// Variable is the environment variable that turns a missing tool into a failure.
const Variable = "HOLDFAST_NEED_TOOLS"

// Need skips the test unless it runs as root and all tools are installed.
func Need(t testing.TB, names ...string) {
	t.Helper()
	if !Have(t, names...) {
		t.Skipf("this test needs root and %v", names)
	}
}

// Have reports whether the test runs as root and all tools are installed. It is always false with
// -short, so that unit tests behave the same on every host.
func Have(t testing.TB, names ...string) bool {
	t.Helper()
	if testing.Short() || os.Geteuid() != 0 {
		return false
	}
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			if os.Getenv(Variable) != "" {
				t.Fatalf("%s is not installed, but %s is set", name, Variable)
			}
			return false
		}
	}
	return true
}
