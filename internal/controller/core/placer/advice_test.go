package placer

import (
	"slices"
	"testing"
)

// Pools that are short of space for different reasons share one remedy, which is given once for all of their
// nodes.
func TestAdviceNamesEachRemedyOnce(t *testing.T) {
	given := []*rejectionGroup{{
		code:  CodeNotEnoughSpace,
		nodes: []string{"n1", "n2"},
	}, {code: CodeOffline, nodes: []string{"n3"}}, {code: CodeNotEnoughSpace, nodes: []string{"n2", "n4"}}}
	var tips []string
	for _, g := range mergeByCode(given) {
		tips = append(tips, g.tip())
	}
	want := []string{"free or add space on n1, n2, n4, or request smaller volumes", "bring the satellite on n3 online"}
	if !slices.Equal(tips, want) {
		t.Errorf("tips %q, want %q", tips, want)
	}
	if len(given[0].nodes) != 2 {
		t.Errorf("the input was modified: %q", given[0].nodes)
	}
}
