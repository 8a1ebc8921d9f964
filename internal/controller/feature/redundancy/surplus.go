package redundancy

import (
	"cmp"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placer"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// surplusNode returns the node whose disk is needed least, or "". It prefers a disk whose removal is admitted now.
func surplusNode(w *model.World, d *model.Definition, isKept func(*model.Resource) bool) string {
	all := replica.Replicas(w, d.Name)
	replicaOn := func(node string) *model.Resource { r, _ := w.Resources.Get(d.Name, node); return r }
	candidates := slices.DeleteFunc(rateReplicas(w, d), func(c placer.Removal) bool {
		r := replicaOn(c.Node)
		isChanging := r.Props[replica.KeyMigrateFrom] != "" || replica.MigrationTarget(all, r.Node) != nil
		isStable := replica.HasActiveDisk(r) && !isChanging
		return c.KeepReason != "" || !isStable || isKept(r)
	})
	drawbacks := func(c placer.Removal) int {
		if st, ok := w.PoolStatus.Get(c.Node, c.Pool); ok && st.HasFailingDisk() {
			return len(c.Violations) + 1
		}
		return len(c.Violations)
	}
	slices.SortFunc(candidates, func(a, b placer.Removal) int {
		return cmp.Or(drawbacks(b)-drawbacks(a), retentionRank(replicaOn(a.Node))-retentionRank(replicaOn(b.Node)),
			cmp.Compare(a.Score, b.Score), cmp.Compare(b.Node, a.Node))
	})
	if len(candidates) == 0 {
		return ""
	}
	admitted := slices.IndexFunc(candidates, func(c placer.Removal) bool {
		removal := model.Move{From: model.Location{Node: c.Node}, ByPolicy: true}
		return admitRemoval(w, change{d: d, Move: removal}) == nil
	})
	return candidates[max(0, admitted)].Node
}

// rateReplicas returns the placer's opinion of each replica. It returns nothing if the group's filter is invalid.
func rateReplicas(w *model.World, d *model.Definition) []placer.Removal {
	filter, _ := placement.FilterFor(w, d, nil)
	q, err := placement.Query(w, &filter, d.Stack)
	if err != nil {
		return nil
	}
	replicas := placement.Replicas(w, d.Name)
	for i := range replicas {
		p := &replicas[i]
		if st, ok := w.ResourceStatus.Get(d.Name, p.Node); ok && w.Online(p.Node) {
			r, _ := w.Resources.Get(d.Name, p.Node)
			p.UpToDate, p.Ready, p.InUse = hasAllData(w, r), st.Progress == model.ProgressReady, replica.IsInUse(w, r)
		}
	}
	ratings, _ := placer.Unplace(placement.Nodes(w), placement.Pools(w), replicas, q, 0)
	return ratings
}

// Retention ranks. Replicas with a lower rank are removed first.
const (
	rankSideEffect = iota
	rankPlaced
	rankRequested
)

// retentionRank ranks a replica by what made it diskful.
func retentionRank(r *model.Resource) int {
	switch r.Props[replica.KeyDiskfulBy] {
	case replica.ByAutoDiskful, replica.ByMakeAvailable:
		return rankSideEffect
	case replica.ByAutoPlacer:
		return rankPlaced
	}
	return rankRequested
}
