package plan

import (
	"slices"
	"strings"
	"testing"
)

func TestUpgradeBlocker(t *testing.T) {
	// Each state has a letter for the controller and for n1 to n3: o is old, n is new, and capitals are not ready.
	for state, want := range map[string]string{
		"oooo": "",
		"Nooo": "",
		"nooo": "n1",
		"nNoo": "",
		"nnoo": "n2",
		"nnNo": "",
		"nnno": "n3",
		"nOoo": "n1",
		"nnOn": "n2", // after a rollback
	} {
		all := []Workload{{Name: "linstor-csi-node", Problem: "irrelevant"}}
		for i, node := range []string{"", "n1", "n2", "n3"} {
			w := Workload{Name: "linstor-satellite." + node, Node: node, Current: strings.EqualFold(state[i:i+1], "n")}
			if node == "" {
				w.Name = controllerWorkload
			}
			if state[i] < 'a' {
				w.Problem = "ErrImagePull"
			}
			all = append(all, w)
		}
		slices.Reverse(all)
		var next []string
		for _, w := range all {
			if w.Node != "" && !w.Current && UpgradeBlocker(all, w.Node) == "" {
				next = append(next, w.Node)
			}
		}
		if got := strings.Join(next, " "); got != want {
			t.Errorf("%s: %q may be upgraded, want %q", state, got, want)
		}
	}
}
