package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Workload is the observed state of a Deployment or DaemonSet of the storage cluster.
type Workload struct {
	Name string
	// Node is the short name of the node of a satellite or its watchdog. It is empty for other components.
	Node string
	// IsCurrent is set if this version of the operator has applied the workload. Otherwise the workload is
	// outdated.
	IsCurrent bool
	// Problem explains why the workload is not rolled out and ready. It is empty if the workload is ready.
	Problem string
}

const controllerWorkload = "linstor-controller"

// DescribeUnready lists the components that are not ready, one per line. It returns "" if all are ready.
func DescribeUnready(all []Workload) string {
	var lines []string
	for _, w := range all {
		if w.Problem != "" {
			lines = append(lines, w.Name+": "+w.Problem)
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// WaitingForController returns the components whose upgrade must wait for the controller. These are the
// outdated components other than satellites, as long as the controller is outdated or not ready.
func WaitingForController(all []Workload) []string {
	blocks := func(w Workload) bool { return w.Name == controllerWorkload && (!w.IsCurrent || w.Problem != "") }
	if !slices.ContainsFunc(all, blocks) {
		return nil
	}
	var names []string
	for _, w := range all {
		if w.Node == "" && w.Name != controllerWorkload && !w.IsCurrent {
			names = append(names, w.Name)
		}
	}
	slices.Sort(names)
	return names
}

// UpgradeBlocker describes what the upgrade of a node's satellite is waiting for, or returns "". The
// controller is upgraded first, then the satellites in the order of their names, each after the previous
// satellite is ready. A failure therefore stops the upgrade. A rollback can still reach the failed satellite,
// because an outdated workload does not have to be ready.
func UpgradeBlocker(all []Workload, node string) string {
	exists := slices.ContainsFunc(all, func(w Workload) bool { return w.Node == node })
	hasBegun := slices.ContainsFunc(all, func(w Workload) bool { return w.Node == node && w.IsCurrent })
	if !exists || hasBegun {
		return ""
	}
	ordered := slices.SortedFunc(slices.Values(all), func(a, b Workload) int {
		return cmp.Or(strings.Compare(a.Node, b.Node), strings.Compare(a.Name, b.Name))
	})
	ordered = slices.DeleteFunc(ordered, func(w Workload) bool { return w.Node == "" && w.Name != controllerWorkload })
	for _, w := range ordered {
		switch {
		case w.IsCurrent && w.Problem != "":
			return fmt.Sprintf("the upgrade waits until %s is ready: %s", w.Name, w.Problem)
		case !w.IsCurrent && w.Node < node:
			return "the upgrade waits until " + w.Name + " has been upgraded"
		}
	}
	return ""
}
