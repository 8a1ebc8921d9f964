package page

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
)

// Join makes one plan out of those of two calls.
func Join(a, b v1.Plan) v1.Plan {
	out := v1.Plan{Messages: slices.Concat(a.Messages, b.Messages), Changes: slices.Concat(a.Changes, b.Changes),
		Redundancy: slices.Concat(a.Redundancy, b.Redundancy), Placement: a.Placement, Nodes: slices.Clone(a.Nodes)}
	if len(a.Placement) == 0 {
		// The verdicts of several placements would look like contradictions.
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

// planRows is how many copies and changes a plan shows before it folds the rest away.
const planRows = 20

// Plan is a plan of the API in the words of the pages, with what is to be feared first.
type Plan struct {
	v1.Plan
	// Warnings are the messages that must be read; the other messages repeat the changes.
	Warnings []v1.ApiCallRc
	// MoreRedundancy and MoreChanges are folded away.
	MoreRedundancy []v1.RedundancyChange
	MoreChanges    []v1.PlanChange
}

// ShowPlan makes what a page shows of a plan.
func ShowPlan(p v1.Plan) *Plan {
	out := &Plan{Plan: p}
	out.Messages, out.Redundancy, out.Changes = nil, slices.Clone(p.Redundancy), slices.Clone(p.Changes)
	for _, m := range p.Messages {
		if m.RetCode.IsWarning() {
			out.Warnings = append(out.Warnings, m)
		} else {
			out.Messages = append(out.Messages, m)
		}
	}
	warned := 0
	for i, r := range out.Redundancy {
		out.Redundancy[i].Before, out.Redundancy[i].After = asCopies(r.Before), asCopies(r.After)
		if r.Warning != "" {
			warned++
		}
	}
	for i, c := range out.Changes {
		out.Changes[i].Object = kindWord(c.Object)
	}
	slices.SortStableFunc(out.Redundancy, func(a, b v1.RedundancyChange) int { return first(a.Warning != "", b.Warning != "") })
	slices.SortStableFunc(out.Changes, func(a, b v1.PlanChange) int {
		return first(a.Action == v1.PlanActionDestroy, b.Action == v1.PlanActionDestroy)
	})
	out.Redundancy, out.MoreRedundancy = divide(out.Redundancy, max(planRows, warned))
	out.Changes, out.MoreChanges = divide(out.Changes, planRows)
	return out
}

// asCopies rewords the API's "2 diskful, 1 diskless".
func asCopies(text string) string {
	number, rest, ok := strings.Cut(text, " diskful")
	n, err := strconv.Atoi(number)
	if !ok || err != nil {
		return text
	}
	return Copies(n) + strings.Replace(rest, "diskless", "without disk", 1)
}

// first orders true before false.
func first(a, b bool) int {
	rank := func(x bool) int {
		if x {
			return 0
		}
		return 1
	}
	return cmp.Compare(rank(a), rank(b))
}

func divide[T any](list []T, at int) (shown, folded []T) {
	at = min(at, len(list))
	return list[:at], list[at:]
}
