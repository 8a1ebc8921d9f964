package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func skipListOf(t *testing.T, text string) (*skipList, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "skips.txt")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return readSkipList(path)
}

func TestTally(t *testing.T) {
	allowed, err := skipListOf(t, "# comment\n\np:TestZFS   no ZFS\n")
	if err != nil {
		t.Fatal(err)
	}
	// Each event is "action,test,output", in package p.
	for name, c := range map[string]struct {
		events, want string
		passes       bool
	}{
		"listed skip":   {"pass,A,;output,TestZFS,no ZFS;skip,TestZFS,;pass,,", "1 passed, 0 failed, 1 skipped", true},
		"other reason":  {"pass,A,;output,TestZFS,not root;skip,TestZFS,;pass,,", "p:TestZFS was skipped", false},
		"other test":    {"pass,A,;output,TestZFS2,no ZFS;skip,TestZFS2,;pass,,", "p:TestZFS2 was skipped", false},
		"failure":       {"output,A,got 1;fail,A,;fail,,", "got 1\nFAIL p:A\n0 passed, 1 failed", false},
		"crash":         {"pass,A,;output,B,panic;fail,,", "panic\nFAIL p\n", false},
		"build failure": {"build-output,,undefined: x;fail,,", "undefined: x\nFAIL p\n", false},
		"killed":        {"start,,;pass,A,", "1 passed, 1 failed", false},
		"no tests":      {"start,,;pass,,", "no test has run", false},
	} {
		t.Run(name, func(t *testing.T) {
			var out strings.Builder
			tally := newTally(&out)
			tally.allowed = allowed
			for text := range strings.SplitSeq(c.events, ";") {
				fields := strings.Split(text, ",")
				tally.add(event{Action: fields[0], Package: modulePrefix + "p", Test: fields[1], Output: fields[2]})
			}
			if passes := tally.finish(); passes != c.passes || !strings.Contains(out.String(), c.want) {
				t.Errorf("passes = %t with %q, want %t with %q", passes, &out, c.passes, c.want)
			}
		})
	}
}

func TestInvalidSkipList(t *testing.T) {
	for _, text := range []string{"p:TestWithoutReason", "p:Test( reason"} {
		if _, err := skipListOf(t, text); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}
