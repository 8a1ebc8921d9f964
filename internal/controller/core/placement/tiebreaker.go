package placement

import (
	"maps"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/netoptions"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placer"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Location is the node and pool that were chosen for a replica.
type Location struct{ Node, Pool string }

// PlaceTiebreaker finds a location for a tiebreaker. It tries the group's filter, then the filter without its
// replica constraints, and then any node, because any third vote is better than none. veto holds the nodes that
// must not be used, with the reasons.
func PlaceTiebreaker(
	w *model.World, d *model.Definition, stack []v1.LayerType, veto map[string]string,
) (Location, bool) {
	filter := v1.AutoSelectFilter{}
	if g, ok := w.Groups.Get(d.Group); ok {
		filter = g.Filter
	}
	relaxed := filter
	relaxed.ReplicasOnSame, relaxed.ReplicasOnDifferent, relaxed.XReplicasOnDifferentMap = nil, nil, nil
	nodes, pools, deployed := Nodes(w), disklessPools(w), Replicas(w, d.Name)
	excluded := UnfitForTiebreaker(w, d, stack)
	maps.Copy(excluded, veto)
	for _, f := range []v1.AutoSelectFilter{filter, relaxed, {}} {
		q, err := Query(w, &f, stack)
		if err != nil {
			continue
		}
		q.Resource, q.Diskless, q.Veto = d.Name, true, excluded
		q.PlaceCount, q.Additional = 0, 1
		res, err := placer.Place(nodes, pools, deployed, q)
		if err == nil && len(res.Chosen) == 1 {
			return Location{Node: res.Chosen[0].Node, Pool: res.Chosen[0].Name}, true
		}
	}
	return Location{}, false
}

// UnfitForTiebreaker returns the nodes that the state of a resource rules out for its tiebreaker, with the reasons.
func UnfitForTiebreaker(w *model.World, d *model.Definition, stack []v1.LayerType) map[string]string {
	unfit := map[string]string{}
	maps.Copy(unfit, netoptions.NodesWithoutTLS(w, d, stack))
	if d.Rollback != nil {
		for _, r := range d.Rollback.MissingReplicas {
			unfit[r.Node] = "the rollback creates its replica again"
		}
	}
	return unfit
}

func disklessPools(w *model.World) []*placer.Pool {
	var out []*placer.Pool
	for p := range w.Pools.All {
		if p.Diskless() {
			out = append(out, Pool(w, p))
		}
	}
	return out
}
