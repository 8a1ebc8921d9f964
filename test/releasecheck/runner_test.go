package main

import (
	"context"
	"errors"
	"os"
	"strings"
	"syscall"
	"testing"
)

// scripted returns a scenario that runs the next of the shell scripts in each attempt, and passes after the last one.
func scripted(scripts ...string) *scenario {
	const next = `echo >>attempts; n=$(wc -l <attempts); eval "${!n}"`
	return &scenario{name: "suite/one", command: append([]string{"bash", "-c", next, "bash"}, scripts...)}
}

func newRunner() *runner {
	return &runner{journal: journal{"results"}, code: "abc", current: func() (string, error) { return "abc", nil },
		out: new(strings.Builder)}
}

// expect runs a scenario as a new process would, and checks the report and the number of attempts so far.
func expect(t *testing.T, s scenario, wantRow string, wantAttempts int) {
	t.Helper()
	r, all := newRunner(), []*scenario{&s}
	var err error
	if r.saved, err = readPage("page.md", r.code); err != nil {
		t.Fatal(err)
	}
	if err := r.runAll(t.Context(), all); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	r.out = &out
	err = r.report(all, 1)
	report := strings.Join(strings.Fields(out.String()), " ")
	wantStatus, wantText, _ := strings.Cut(wantRow, "|")
	if !strings.Contains(report, "suite/one "+wantStatus) || !strings.Contains(report, wantText) {
		t.Errorf("the report does not have %q:%s", wantRow, &out)
	}
	if (err == nil) != strings.HasPrefix(wantStatus, "passed") {
		t.Errorf("the report for %q returned %v", wantStatus, err)
	}
	if attempts, _ := os.ReadFile("attempts"); len(attempts) != wantAttempts {
		t.Errorf("got %d attempts, want %d", len(attempts), wantAttempts)
	}
}

const timeout = `echo '    lab_test.go:1: RETRYABLE: slow'; exit 1`

func TestFinalResultsAreKept(t *testing.T) {
	for name, c := range map[string]struct {
		scripts []string
		want    string
	}{
		"pass":                     {[]string{"true"}, "passed|1 passed, 0 passed only"},
		"missed target":            {[]string{"echo 'MISS  start 5 s'"}, "passed|suite/one: start 5 s"},
		"wrong data":               {[]string{"echo checksums differ; exit 1"}, "FAILED|1.log"},
		"lost exit code":           {[]string{"echo '--- FAIL: TestX'"}, "FAILED|1.log"},
		"one timeout":              {[]string{timeout, "true"}, "passed only on retry|slow"},
		"two timeouts":             {[]string{timeout, timeout}, "FAILED|2.log"},
		"wrong data after timeout": {[]string{timeout, "false"}, "FAILED|2.log"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			for range 2 {
				expect(t, *scripted(c.scripts...), c.want, len(c.scripts))
			}
		})
	}
}

func TestScenarioRunsOnceItCan(t *testing.T) {
	t.Chdir(t.TempDir())
	s := *scripted(`echo '  a.go:1: not run: needs ZFS'; echo '--- SKIP: TestLab'`)
	s.blocker = "needs root"
	expect(t, s, "not run|needs root", 0)
	s.blocker, s.build = "", []string{"false"}
	expect(t, s, "not run|the build failed", 0)
	s.build = []string{"true"}
	expect(t, s, "not run|needs ZFS", 1)
	expect(t, s, "passed", 2)
}

func TestOtherInputsClearOnlyAPass(t *testing.T) {
	t.Chdir(t.TempDir())
	s := *scripted("true", "false")
	expect(t, s, "passed", 1)
	s.inputs = []string{"newer tools"}
	expect(t, s, "FAILED", 2)
	s.inputs = nil
	expect(t, s, "FAILED", 2)
}

func TestInterruption(t *testing.T) {
	for before, c := range map[string]struct {
		want     string
		attempts int
	}{"working": {"passed|1 passed, 0 passed only", 2}, "FAIL wrong data": {"FAILED", 1}} {
		t.Run(before, func(t *testing.T) {
			t.Chdir(t.TempDir())
			if err := errors.Join(syscall.Mkfifo("started", 0o600), syscall.Mkfifo("never", 0o600)); err != nil {
				t.Fatal(err)
			}
			ctx, interrupt := context.WithCancel(t.Context())
			go func() {
				defer interrupt()
				os.ReadFile("started")
			}()
			s := scripted(`trap 'echo FAIL canceled; touch cleaned' EXIT; echo ` + before + `; : >started
				while :; do read -t 1 <>never; done`)
			if err := newRunner().runAll(ctx, []*scenario{s}); !errors.Is(err, errInterrupted) {
				t.Fatalf("got %v", err)
			}
			if _, err := os.Stat("cleaned"); err != nil {
				t.Error("the runner did not wait for the cleanup:", err)
			}
			expect(t, *s, c.want, c.attempts)
		})
	}
}

func TestPassOnAnotherCommitIsNotRecorded(t *testing.T) {
	t.Chdir(t.TempDir())
	r, s := newRunner(), scripted()
	r.current = func() (string, error) { return "other", nil }
	if err := r.runAll(t.Context(), []*scenario{s}); err == nil {
		t.Error("the run has continued")
	}
	expect(t, *s, "passed", 2)
}
