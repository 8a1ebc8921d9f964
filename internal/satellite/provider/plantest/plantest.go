// Package plantest supports golden-file tests of providers: the test supplies tool output and checks the
// exact command lines.
//
// Invariant: a Host responds only to the commands that it was configured with. Any other command fails the
// test, so a provider cannot run more commands than the test expects.
package plantest

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Response is the canned output and exit code of a command.
type Response struct {
	// Tool is argv[0], or a longer prefix of the command line if that is needed to tell commands apart.
	Tool   string
	Stdout string
	Stderr string
	Exit   int
	// Err is returned by Run, which makes the outcome of the command unknown.
	Err error
}

// Host is a hostio.Host with canned responses.
type Host struct {
	T         testing.TB
	Responses []Response
	// Commands are the command lines that have been run.
	Commands []string
}

// Run returns the first response that matches the command.
func (h *Host) Run(_ context.Context, c hostio.Cmd) (hostio.Result, error) {
	line := c.String()
	h.Commands = append(h.Commands, line)
	for _, a := range h.Responses {
		if strings.HasPrefix(line, a.Tool) {
			return hostio.Result{Stdout: []byte(a.Stdout), Stderr: []byte(a.Stderr), ExitCode: a.Exit}, a.Err
		}
	}
	h.T.Errorf("unexpected command: %s", line)
	return hostio.Result{}, errors.New("unexpected command")
}

// ReadFile always returns fs.ErrNotExist.
func (h *Host) ReadFile(context.Context, string) ([]byte, error) { return nil, fs.ErrNotExist }

// WriteFile fails the test.
func (h *Host) WriteFile(_ context.Context, f hostio.File) error {
	h.T.Errorf("unexpected write of %s", f.Path)
	return errors.New("unexpected write")
}

// Remove fails the test.
func (h *Host) Remove(_ context.Context, path string) error {
	h.T.Errorf("unexpected removal of %s", path)
	return errors.New("unexpected removal")
}

// Glob never returns a match.
func (h *Host) Glob(context.Context, string) ([]string, error) { return nil, nil }

// FormatPlan formats a plan or its error as text.
func FormatPlan(steps []provider.Step, err error) string {
	var b strings.Builder
	if err != nil {
		WriteError(&b, err)
	}
	if err == nil && len(steps) == 0 {
		b.WriteString("nothing to do\n")
	}
	for _, s := range steps {
		suffix := ""
		if s.Destructive {
			suffix = " (destructive)"
		}
		fmt.Fprintf(&b, "%s%s: %s\n", s.Effect, suffix, s.Why)
		if s.Cmd != nil {
			fmt.Fprintf(&b, "  %s\n", s.Cmd)
		}
	}
	return b.String()
}

// WriteError writes the code, message, cause and correction of an error.
func WriteError(b *strings.Builder, err error) {
	f, ok := apierror.As(err)
	if !ok {
		fmt.Fprintf(b, "error: %v\n", err)
		return
	}
	fmt.Fprintf(b, "error %d: %s\n  cause: %s\n  fix: %s\n", f.Code.Number(), f.Message, f.Cause, f.Correction)
}

// CheckGolden compares got with testdata/<name>.golden. If the test binary has an -update flag and it is set,
// CheckGolden rewrites the file.
func CheckGolden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name+".golden")
	if f := flag.Lookup("update"); f != nil && f.Value.String() == "true" {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(string(want), got); d != "" {
		t.Errorf("%s differs (run with -update to rewrite it):\n%s", path, d)
	}
}
