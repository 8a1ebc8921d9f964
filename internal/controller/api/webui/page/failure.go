package page

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/core/risk"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// FailureImpact lists the volumes by the consequence if a node failed now.
type FailureImpact struct {
	// LastReplica would stay writable with a single replica. InUse are in use on the node, whatever the outcome.
	NoData, NoQuorum, LastReplica, InUse []string
}

// failurePredictor shares its findings between the nodes of one page.
type failurePredictor struct {
	w *model.World
	// layouts is a cache by resource name, and soleSnapshots is keyed by node.
	layouts       map[string]risk.Layout
	soleSnapshots map[string][]string
}

func newFailurePredictor(w *model.World) failurePredictor {
	return failurePredictor{w, map[string]risk.Layout{}, risk.SoleSnapshots(w)}
}

// impact returns the consequences if a node failed now.
func (p failurePredictor) impact(node string) FailureImpact {
	w, layouts, out := p.w, p.layouts, FailureImpact{NoData: slices.Clone(p.soleSnapshots[node])}
	fails := func(other string) bool { return other == node }
	for r := range w.ResourcesOn(node) {
		d, ok := w.Definitions.Get(r.Definition)
		if !ok || d.Deleting != nil {
			continue
		}
		l, isCached := layouts[d.Name]
		if !isCached {
			l = risk.Of(w, d)
			layouts[d.Name] = l
		}
		if slices.Contains(l.Users(), node) {
			out.InUse = append(out.InUse, d.Name)
		}
		if !l.IsAffectedBy(fails) {
			continue
		}
		switch impact := l.Without(fails); {
		case impact.Outcome == v1.FailureNoData:
			out.NoData = append(out.NoData, d.Name)
		case impact.Outcome == v1.FailureNoQuorum:
			out.NoQuorum = append(out.NoQuorum, d.Name)
		case impact.Replicas == 1 && replica.HasActiveDisk(r):
			out.LastReplica = append(out.LastReplica, d.Name)
		}
	}
	return out
}
