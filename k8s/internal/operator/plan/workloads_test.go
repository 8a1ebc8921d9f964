package plan

import (
	"slices"
	"strings"
	"testing"
)

func TestUpgradeBlocker(t *testing.T) {
	// Each state has one letter for the controller and one each for n1 to n3: o is old, n is new, and upper
	// case means not ready.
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
			w := Workload{
				Name:      "linstor-satellite." + node,
				Node:      node,
				IsCurrent: strings.EqualFold(state[i:i+1], "n"),
			}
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
			if w.Node != "" && !w.IsCurrent && UpgradeBlocker(all, w.Node) == "" {
				next = append(next, w.Node)
			}
		}
		if got := strings.Join(next, " "); got != want {
			t.Errorf("%s: %q may be upgraded, want %q", state, got, want)
		}
	}
}

func TestWaitingForController(t *testing.T) {
	others := []Workload{{Name: "csi"}, {Name: "ha", IsCurrent: true}, {Name: "satellite", Node: "n1"}}
	for name, tt := range map[string]struct {
		controller Workload
		want       int
	}{
		"outdated":  {Workload{Name: controllerWorkload}, 1},
		"not ready": {Workload{Name: controllerWorkload, IsCurrent: true, Problem: "ErrImagePull"}, 1},
		"ready":     {Workload{Name: controllerWorkload, IsCurrent: true}, 0},
	} {
		if got := WaitingForController(append(others[:3:3], tt.controller)); len(got) != tt.want ||
			(tt.want > 0 && got[0] != "csi") {
			t.Errorf("controller %s: waiting components are %v", name, got)
		}
	}
}
