// Package tools lets tests check for the system tools that they need. A test that needs a missing tool is
// skipped. "make test-full" fails on such a skip, because it is not in test/skips.txt.
package tools

import (
	"os"
	"os/exec"
	"testing"
)

// SkipIfShort leaves a test to "make test-full". The reason says why it is not part of "make test".
func SkipIfShort(t testing.TB, reason string) {
	t.Helper()
	if testing.Short() {
		t.Skip("runs in make test-full:", reason)
	}
}

// Need skips the test unless it runs as root and all tools are installed.
func Need(t testing.TB, names ...string) {
	t.Helper()
	SkipIfShort(t, "needs root")
	if !Have(names...) {
		t.Skipf("this test needs root and %v", names)
	}
}

// Have reports whether the test runs as root and all tools are installed. It is always false with
// -short, so that "make test" behaves the same on every host.
func Have(names ...string) bool {
	if testing.Short() || os.Geteuid() != 0 {
		return false
	}
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			return false
		}
	}
	return true
}
