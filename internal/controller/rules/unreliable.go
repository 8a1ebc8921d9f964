package rules

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// markUnreliablePeers notifies a replica that is losing its disk of the peers that are no substitute for it. Its
// satellite makes the last check before the disk is destroyed, but sees only DRBD's state of the peers.
func markUnreliablePeers(tx *model.Tx, d *model.Definition) {
	for _, r := range replicas(tx, d.Name) {
		if r.DRBD == nil {
			continue
		}
		if peers := unreliablePeers(tx.World, r); !slices.Equal(peers, r.DRBD.UnreliablePeers) {
			next, settings := *r, *r.DRBD
			settings.UnreliablePeers, next.DRBD = peers, &settings
			tx.PutResource(&next)
		}
	}
}

func unreliablePeers(w *model.World, r *model.Resource) (ids []int) {
	isDeleted := r.Deleting != nil && replica.NeedsMetadata(r)
	if isRemoved := isDeleted || membership.MayRetainDisk(r); !isRemoved || !replica.MayHaveData(w, r) {
		return nil
	}
	for o := range w.Resources.Under(r.Definition) {
		if o.Node == r.Node || o.DRBD == nil || !replica.NeedsMetadata(o) {
			continue
		}
		// A new leader has no reports yet, which does not mean that the disk works again.
		_, isReported := w.ResourceStatus.Get(o.Definition, o.Node)
		isStillUnreliable := !isReported && slices.Contains(r.DRBD.UnreliablePeers, o.DRBD.NodeID)
		if isStillUnreliable || replica.Doubt(w, r, o) != "" {
			ids = append(ids, o.DRBD.NodeID)
		}
	}
	return ids
}
