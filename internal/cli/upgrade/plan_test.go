package upgrade

import (
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/api/v1"
)

func node(name, version, state string) v1.Node {
	return v1.Node{Name: name, Type: "SATELLITE", ConnectionStatus: state, Versions: map[string]string{"satellite": version}}
}

// TestPlan: what is in the way is named first, and nodes that were forgotten come before others.
func TestPlan(t *testing.T) {
	nodes := []v1.Node{node("n1", "2.0", "ONLINE"), node("n2", "1.9", "ONLINE"), node("n3", "2.0", "OFFLINE"), {Name: "ctl", Type: "CONTROLLER"}}
	first := strings.Join(before(v1.ClusterStatus{Resources: v1.ResourceCounts{Total: 3, Syncing: 1}}, nodes), "\n")
	for _, want := range []string{"1 volumes", ": n3.", "db export"} {
		if !strings.Contains(first, want) {
			t.Errorf("no %q in\n%s", want, first)
		}
	}
	then := order("2.0", nodes)
	if len(then) != 4 || !strings.Contains(then[0], "controllers") || !strings.Contains(then[1], "version 1.9 still, one after the other: n2.") {
		t.Errorf("the order is %q", then)
	}
	if got := before(v1.ClusterStatus{}, nodes[:1]); len(got) != 1 {
		t.Errorf("a healthy cluster has to do first: %q", got)
	}
	if got := order("2.0", nodes[:1]); len(got) != 3 {
		t.Errorf("one version alone: %q", got)
	}
}
