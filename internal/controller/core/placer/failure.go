package placer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// failureError returns the error for a placement that was not found.
func (w *solver) failureError(r *Result, cands []candidate, decided bool) *apierror.Error {
	reasons := r.groupRejections()
	if !decided {
		return apierror.New(v1.FailUndecidableAutoplacement,
			"No placement was found for %s of resource %s, but the search was inconclusive",
			plural(int64(r.Needed), w.q.className()+" replica"), w.q.Resource).
			Because("the constraints on several node properties have too many combinations to try").
			Fix("Use fewer properties in replicas_on_different, or specify the nodes in node_name_list.").
			Detail("%s", w.details(r, reasons)).Ref("RscDfn", w.q.Resource)
	}
	placeable, certain := w.maxPlaceable(cands, r.Needed)
	limit := "at most"
	if !certain {
		limit = "probably only"
	}
	text := fmt.Sprintf("Not enough available nodes: %s wanted", plural(int64(r.Wanted), w.q.className()+" replica"))
	if w.q.Resource != "" {
		text += " for resource " + w.q.Resource
	}
	switch {
	case r.Deployed > 0:
		text += fmt.Sprintf(", %d deployed, %d more needed, %d could be placed", r.Deployed, r.Needed, placeable)
	default:
		text += fmt.Sprintf(", %d could be placed", placeable)
	}
	code := v1.FailNotEnoughNodes
	if len(reasons) > 0 && !slices.ContainsFunc(reasons, func(g *rejectionGroup) bool { return g.code != CodeLayer }) {
		code = v1.FailSatelliteDoesNotSupportLayer
	}
	f := apierror.New(code, "%s", text).Detail("%s", w.details(r, reasons))
	reasons = unexpectedFirst(reasons)
	if len(cands) > placeable {
		f.Because("%s would be eligible, but the constraints allow %s %d together",
			plural(int64(len(cands)), "pool"), limit, placeable)
		if len(reasons) > 0 && !reasons[0].isExpected() {
			f.Cause += "; " + reasons[0].String()
		}
	} else if len(reasons) > 0 {
		f.Because("%s", reasons[0])
	}
	fix := w.advice(r, reasons, len(cands) > placeable, placeable)
	if singleFamily(cands) == 0 {
		fix += " The eligible pools are of different kinds: " + mixingTip + "."
	}
	f.Fix("%s", fix)
	if w.q.Resource != "" {
		f.Ref("RscDfn", w.q.Resource)
	}
	return f
}

// maxPlaceable returns how many replicas could be placed. The result is used only in the error message, so
// each attempt has a small search budget. certain is false if an attempt was inconclusive.
func (w *solver) maxPlaceable(cands []candidate, needed int) (n int, certain bool) {
	certain = true
	for n = min(needed-1, len(cands)); n > 0; n-- {
		got := w.choose(cands, n, maxSearchSteps/100)
		if got.found {
			break
		}
		certain = certain && got.conclusive
	}
	return n, certain
}

// rejectionGroup is a rejection reason and the pools to which it applies.
type rejectionGroup struct {
	text    string
	pools   []string
	nodes   []string
	order   int
	perNode bool // the reason concerns nodes, not pools
	code    Code
}

func (g *rejectionGroup) String() string {
	if g.perNode {
		return g.text + ": " + strings.Join(g.nodes, ", ")
	}
	return g.text + ": " + strings.Join(g.pools, ", ")
}

// isExpected reports whether the request itself rules the pools out. The other rejections explain more.
func (g *rejectionGroup) isExpected() bool {
	return slices.Contains([]Code{CodeNotListed, CodePoolNotListed, CodeKindNotListed, CodeAlreadyHasReplica}, g.code)
}

func unexpectedFirst(reasons []*rejectionGroup) (out []*rejectionGroup) {
	var expected, unlisted []*rejectionGroup
	for _, g := range reasons {
		switch {
		case g.code == CodeNotListed:
			unlisted = append(unlisted, g)
		case g.isExpected():
			expected = append(expected, g)
		default:
			out = append(out, g)
		}
	}
	return slices.Concat(out, expected, unlisted)
}

// groupRejections groups the rejections by reason, the most frequent first. It omits pools of the wrong class
// (diskful or diskless), which were never candidates.
func (r *Result) groupRejections() []*rejectionGroup {
	index := map[string]*rejectionGroup{}
	var all []*rejectionGroup
	for i := range r.Decisions {
		v := &r.Decisions[i]
		if v.State != Rejected || v.Code == CodeDisklessMismatch {
			continue
		}
		text := v.Reason()
		g := index[text]
		if g == nil {
			g = &rejectionGroup{text: text, order: len(all), code: v.Code, perNode: v.cause.nodeText() != ""}
			index[text] = g
			all = append(all, g)
		}
		g.pools = append(g.pools, v.Name+" on "+v.Node)
		if len(g.nodes) == 0 || g.nodes[len(g.nodes)-1] != v.Node {
			g.nodes = append(g.nodes, v.Node)
		}
	}
	slices.SortFunc(all, func(a, b *rejectionGroup) int {
		return cmp.Or(cmp.Compare(len(b.pools), len(a.pools)), cmp.Compare(a.order, b.order))
	})
	return all
}

// details lists the rejection reasons and the filter that caused them.
func (w *solver) details(r *Result, reasons []*rejectionGroup) string {
	var b strings.Builder
	var eligible []string
	for i := range r.Decisions {
		if v := &r.Decisions[i]; v.State == Eligible {
			eligible = append(eligible, v.Name+" on "+v.Node)
		}
	}
	if len(eligible) > 0 {
		fmt.Fprintf(&b, "Eligible: %s\n", strings.Join(eligible, ", "))
	}
	if len(reasons) > 0 {
		b.WriteString("Rejected:\n")
		for _, g := range reasons {
			fmt.Fprintf(&b, "  %s\n", g)
		}
	} else if len(eligible) == 0 {
		fmt.Fprintf(&b, "There is no storage pool for %s replicas.\n", w.q.className())
	}
	b.WriteString("Wanted:\n")
	for _, line := range w.filterLines() {
		fmt.Fprintf(&b, "  %s\n", line)
	}
	return strings.TrimRight(b.String(), "\n")
}

// isNotEnoughNodes reports whether Place failed because there are not enough suitable nodes.
func isNotEnoughNodes(err error) bool {
	f, ok := apierror.As(err)
	return ok && f.Code == v1.FailNotEnoughNodes
}
