package web_test

import (
	"strings"
	"testing"
)

// TestSplitBrainPage checks that a split brain is one sentence and a choice, and that no page shows its replicas as
// healthy.
func TestSplitBrainPage(t *testing.T) {
	s := splitBrainCluster(t)
	defer s.Close()
	page := visit(s, "GET", "/volumes/web", nil).Body.String()
	unfolded, _, _ := strings.Cut(page, "<details")
	wantText(t, unfolded, "so you must choose whose data to keep.", "Keep the data of n1", "Keep the data of n2")
	if strings.Contains(unfolded, "Out of sync") || strings.Contains(page, `class="good"`) {
		t.Errorf("the details are not folded, or a replica is green: %s", page)
	}
	for _, path := range []string{"/volumes/web", "/volumes", "/nodes/n1"} {
		wantText(t, visit(s, "GET", path, nil).Body.String(), "may differ")
	}
	for _, path := range []string{"/groups", "/do/spawn", "/volumes/nosuch"} {
		wantText(t, visit(s, "GET", path, nil).Body.String(), `class="badge label bad"`)
	}
}
