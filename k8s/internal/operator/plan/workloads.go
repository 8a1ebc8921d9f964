package plan

import (
	"fmt"
	"slices"
	"strings"
)

// Workload is the observed state of a Deployment or DaemonSet of the storage cluster.
type Workload struct {
	Name string
	// Node is the node of a satellite, and empty for other components.
	Node string
	// Current reports that this version of the operator has applied it.
	Current bool
	// Problem says why it is not rolled out and ready; empty if it is.
	Problem string
}

const controllerWorkload = "linstor-controller"

// Unready lists the components that are not ready, one on each line. It is empty if all are.
func Unready(all []Workload) string {
	var lines []string
	for _, w := range all {
		if w.Problem != "" {
			lines = append(lines, w.Name+": "+w.Problem)
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// WaitingForController lists the outdated components, other than satellites, for as long as the controller
// is outdated or not ready.
func WaitingForController(all []Workload) []string {
	blocks := func(w Workload) bool { return w.Name == controllerWorkload && (!w.Current || w.Problem != "") }
	if !slices.ContainsFunc(all, blocks) {
		return nil
	}
	var names []string
	for _, w := range all {
		if w.Node == "" && w.Name != controllerWorkload && !w.Current {
			names = append(names, w.Name)
		}
	}
	slices.Sort(names)
	return names
}

// UpgradeBlocker says what the upgrade of a node's satellite waits for, or nothing. The controller goes
// first, then the satellites in the order of their names, each after the previous one is ready. A
// failure therefore stops the upgrade, and a rollback reaches the failed node.
func UpgradeBlocker(all []Workload, node string) string {
	own := slices.IndexFunc(all, func(w Workload) bool { return w.Node == node })
	if own < 0 || all[own].Current {
		return ""
	}
	before := slices.SortedFunc(slices.Values(all), func(a, b Workload) int { return strings.Compare(a.Node, b.Node) })
	before = slices.DeleteFunc(before, func(w Workload) bool { return w.Node == "" && w.Name != controllerWorkload })
	for _, w := range before {
		switch {
		case w.Current && w.Problem != "":
			return fmt.Sprintf("the upgrade waits until %s is ready: %s", w.Name, w.Problem)
		case !w.Current && w.Node < node:
			return "the upgrade waits until " + w.Name + " has been upgraded"
		}
	}
	return ""
}
