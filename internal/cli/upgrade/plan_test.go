package upgrade

import (
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

func node(name, version, state string) v1.Node {
	return v1.Node{
		Name:             name,
		Type:             "SATELLITE",
		ConnectionStatus: state,
		Versions:         map[string]string{"satellite": version},
	}
}

// The plan lists the prerequisites first, and puts satellites with an old version before the other
// satellites.
func TestPlan(t *testing.T) {
	nodes := []v1.Node{node("n1", "2.0", "ONLINE"), node("n2", "1.9", "ONLINE"), node("n3", "2.0", "OFFLINE"), {
		Name: "ctl",
		Type: "CONTROLLER",
	}}
	prerequisiteText := strings.Join(prerequisites(v1.ClusterStatus{Resources: v1.ResourceCounts{
		Total:   3,
		Syncing: 1,
	}}, nodes),
		"\n")
	for _, want := range []string{"1 resources", ": n3.", "db export"} {
		if !strings.Contains(prerequisiteText, want) {
			t.Errorf("%q is missing from\n%s", want, prerequisiteText)
		}
	}
	order := upgradeOrder("2.0", nodes)
	if len(order) != 4 || !strings.Contains(order[0], "controllers") ||
		!strings.Contains(order[1], "still run version 1.9, one at a time: n2.") {
		t.Errorf("the order is %q", order)
	}
	if got := prerequisites(v1.ClusterStatus{}, nodes[:1]); len(got) != 1 {
		t.Errorf("prerequisites of a healthy cluster: got %q, want only the database backup", got)
	}
	if got := upgradeOrder("2.0", nodes[:1]); len(got) != 3 {
		t.Errorf("order with a single version: got %q, want 3 steps", got)
	}
}
