package redundancy

import (
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// spreadNeeds asks to move one disk of a clone or a restored resource off the nodes that it shares with its source,
// if a pool of the same name is less full. The nodes of a template would otherwise get all of its clones.
func spreadNeeds(w *model.World, d *model.Definition) []Need {
	need := Need{Reason: kindAdjustment, Resource: d.Name, Adds: true}
	fullest, pool := 0.0, ""
	for _, r := range replica.Replicas(w, d.Name) {
		at, ok := locationOf(w, r)
		isMovable := ok && replica.HasActiveDisk(r) && !replica.IsInUse(w, r) && len(snapshotsAt(w, d.Name, at)) == 0
		if used, known := usedFraction(w, at); isMovable && known && used > fullest {
			need.From, fullest, pool = r.Node, used, at.Pool
		}
	}
	for n := range w.Nodes.All {
		r, hasReplica := w.Resources.Get(d.Name, n.Name)
		used, known := usedFraction(w, model.Location{Node: n.Name, Pool: pool})
		if known && used < fullest && (!hasReplica || r.Diskless != model.Diskful) {
			need.Targets = append(need.Targets, n.Name)
		}
	}
	if len(need.Targets) == 0 {
		return nil
	}
	return []Need{need}
}

func usedFraction(w *model.World, at model.Location) (fraction float64, known bool) {
	st, ok := w.PoolStatus.Get(at.Node, at.Pool)
	if !ok || st.TotalKiB <= 0 || !w.Online(at.Node) {
		return 0, false
	}
	return 1 - float64(st.FreeKiB)/float64(st.TotalKiB), true
}

// spreadOnce gives each resource one attempt. The move is optional, so a lack of targets raises no alert.
func spreadOnce(tx *model.Tx, definitions []string) (out Outcome) {
	if len(definitions) == 0 {
		return out
	}
	p, s := newPlanner(tx), newSlots(tx.World)
	for _, name := range definitions {
		d, _ := tx.Definitions.Get(name)
		isQueued := false
		for _, n := range spreadNeeds(tx.World, d) {
			b := p.meet(s, n)
			if b == nil {
				out.Log = append(out.Log, describeNeed(tx.World, n))
			}
			isQueued = b != nil && b.IsQueued
		}
		if isQueued {
			out.IsQueued = true
			continue
		}
		d, _ = tx.Definitions.Get(name)
		next := *d
		next.BalanceOnce = false
		tx.PutDefinition(&next)
	}
	return out
}
