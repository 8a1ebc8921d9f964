package page

import (
	"cmp"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// MergePlans combines the plans of two calls.
func MergePlans(a, b v1.Plan) v1.Plan {
	out := v1.Plan{Messages: slices.Concat(a.Messages, b.Messages), Changes: slices.Concat(a.Changes, b.Changes),
		Redundancy: slices.Concat(a.Redundancy, b.Redundancy), Placement: a.Placement, Nodes: slices.Clone(a.Nodes)}
	if len(a.Placement) == 0 {
		// Show only one placement, because the decisions of several placements would appear contradictory.
		out.Placement = b.Placement
	}
	for _, n := range b.Nodes {
		i := slices.IndexFunc(out.Nodes, func(o v1.NodePlan) bool { return o.Node == n.Node })
		if i < 0 {
			out.Nodes = append(out.Nodes, n)
			continue
		}
		out.Nodes[i].Steps = slices.Concat(out.Nodes[i].Steps, n.Steps)
	}
	return out
}

// maxPlanRows is the number of redundancy changes and of object changes that a plan shows before it collapses
// the rest.
const maxPlanRows = 20

// Plan is an API plan prepared for display, with warnings and destructive changes first.
type Plan struct {
	v1.Plan
	// Warnings are the messages that are always shown. The other messages only repeat the changes.
	Warnings []v1.ApiCallRc
	// MoreRedundancy and MoreChanges are shown collapsed.
	MoreRedundancy []v1.RedundancyChange
	MoreChanges    []v1.PlanChange
}

// BuildPlan prepares a plan for display.
func BuildPlan(p v1.Plan) *Plan {
	out := &Plan{Plan: p}
	out.Messages, out.Redundancy, out.Changes = nil, slices.Clone(p.Redundancy), slices.Clone(p.Changes)
	for _, m := range p.Messages {
		if m.RetCode.IsWarning() || m.ObjRefs[v1.RefPlanDetail] != "" {
			out.Warnings = append(out.Warnings, m)
		} else {
			out.Messages = append(out.Messages, m)
		}
	}
	warned := 0
	for _, r := range out.Redundancy {
		if r.Warning != "" {
			warned++
		}
	}
	for i, c := range out.Changes {
		out.Changes[i].Object = kindName(c.Object)
	}
	slices.SortStableFunc(out.Redundancy, func(a, b v1.RedundancyChange) int {
		return trueFirst(a.Warning != "", b.Warning != "")
	})
	slices.SortStableFunc(out.Changes, func(a, b v1.PlanChange) int {
		return trueFirst(a.Action == v1.PlanActionDestroy, b.Action == v1.PlanActionDestroy)
	})
	out.Redundancy, out.MoreRedundancy = splitAt(out.Redundancy, max(maxPlanRows, warned))
	out.Changes, out.MoreChanges = splitAt(out.Changes, maxPlanRows)
	return out
}

// trueFirst is a comparison function that orders true before false.
func trueFirst(a, b bool) int {
	rank := func(x bool) int {
		if x {
			return 0
		}
		return 1
	}
	return cmp.Compare(rank(a), rank(b))
}

func splitAt[T any](list []T, at int) (shown, collapsed []T) {
	at = min(at, len(list))
	return list[:at], list[at:]
}
