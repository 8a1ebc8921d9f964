package simhost

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestDRBDEvents(t *testing.T) {
	lab := newDRBDLab(t, 2, 2)
	lab.createMetadata(true)
	lab.adjustAll()
	lab.drbds[0].Events()
	lab.net.Cut("n1", "n2")
	got := lab.drbds[0].Events()
	if !slices.ContainsFunc(got, func(l string) bool {
		return strings.HasPrefix(l,
			"change connection name:web peer-node-id:1 conn-name:n2 connection:Connecting role:Unknown")
	}) {
		t.Errorf("events: %q", got)
	}
	mustRun(t, lab.machines[0], "drbdsetup", "down", "web")
	got = lab.drbds[0].Events()
	if len(got) == 0 || got[len(got)-1] != "destroy resource name:web" {
		t.Errorf("events: %q", got)
	}
}

// keysOf maps each object type in events2 output to its keys.
func keysOf(lines string) map[string]string {
	out := map[string]string{}
	for l := range strings.Lines(lines) {
		words := strings.Fields(l)
		var keys []string
		for i, w := range words {
			if k, _, found := strings.Cut(w, ":"); found && i > 0 {
				keys = append(keys, k)
			}
		}
		if i := slices.Index(words, "exists"); i >= 0 {
			out[words[i+1]] = strings.Join(keys, " ")
		}
	}
	return out
}

// TestDRBDMatchesRealOutput compares the structure of the model's output with that of recorded real output.
func TestDRBDMatchesRealOutput(t *testing.T) {
	lab := newDRBDLab(t, 3, 2)
	lab.options = "quorum majority; on-no-quorum suspend-io; auto-promote yes;"
	lab.createMetadata(true)
	lab.adjustAll()
	for name, got := range map[string]string{
		"status-tiebreaker-healthy.json": mustRun(t, lab.machines[0], "drbdsetup", "status", "web", "--json",
			"--verbose", "--statistics"),
		"status-tiebreaker-diskless-view.json": mustRun(t, lab.machines[2], "drbdsetup", "status", "web", "--json",
			"--verbose", "--statistics"),
		"show-r1-two-paths.json": mustRun(t, lab.machines[0], "drbdsetup", "show", "web", "--json"),
	} {
		var want, have []map[string]any
		for data, to := range map[string]*[]map[string]any{string(recordedOutput(t, name)): &want, got: &have} {
			if err := json.Unmarshal([]byte(data), to); err != nil {
				t.Fatal(err)
			}
		}
		if name == "show-r1-two-paths.json" { // options depend on the file
			for _, r := range []map[string]any{want[0], have[0]} {
				delete(r, "options")
				for _, c := range r["connections"].([]any) {
					delete(c.(map[string]any), "net")
				}
			}
		}
		if diff := cmp.Diff(shape(want[0]), shape(have[0])); diff != "" {
			t.Errorf("%s (-real +model):\n%s", name, diff)
		}
	}
	now := mustRun(t, lab.machines[0], "drbdsetup", "events2", "--now", "--timestamps", "--statistics", "web")
	if diff := cmp.Diff(keysOf(string(recordedOutput(t, "events2-now.txt"))), keysOf(now)); diff != "" {
		t.Errorf("events2 (-real +model):\n%s", diff)
	}
}
