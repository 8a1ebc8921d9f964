package scrubbing

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// advance deletes the snapshots that no scrub needs anymore, and records the replicas that have to be compared.
func advance(tx *model.Tx, d *model.Definition) {
	for _, s := range tx.Snapshots.AppendUnder(nil, d.Name) {
		isNeeded := d.Deleting == nil && d.RunningScrub() != nil && d.RunningScrub().Snapshot == s.Name
		if s.ForScrub && s.Deleting == nil && !isNeeded {
			snapshotting.Abort(tx, s)
		}
	}
	for r := range tx.Resources.Under(d.Name) {
		recordLostMarks(tx, d, r)
	}
	if len(d.UnverifiedNodes()) == 0 {
		return
	}
	hasNoDisk := func(node string) bool {
		r, ok := tx.Resources.Get(d.Name, node)
		return !ok || r.Diskless != model.Diskful
	}
	if slices.ContainsFunc(d.UnverifiedNodes(), hasNoDisk) {
		put(tx, d.Name, func(all *model.Scrubs) {
			all.Unverified = slices.DeleteFunc(slices.Clone(all.Unverified), hasNoDisk)
		})
	}
}

func recordLostMarks(tx *model.Tx, d *model.Definition, r *model.Resource) {
	st, ok := tx.ResourceStatus.Get(d.Name, r.Node)
	if !ok || st.DRBD == nil || st.DRBD.LostMarks == nil {
		return
	}
	lost := st.DRBD.LostMarks
	isKnown := d.Scrubs != nil && d.Scrubs.LostMarks[r.Node] == lost.ID
	if isKnown || lost.ID == "" {
		return
	}
	put(tx, d.Name, func(all *model.Scrubs) {
		all.UnverifiedAt = tx.Now
		all.LostMarks = replica.WithProp(all.LostMarks, r.Node, lost.ID)
		for peer := range tx.Resources.Under(d.Name) {
			isBehind := peer.DRBD != nil && slices.Contains(lost.PeerIDs, peer.DRBD.NodeID)
			if isBehind && !slices.Contains(all.Unverified, peer.Node) {
				all.Unverified = append(slices.Clip(all.Unverified), peer.Node)
			}
		}
	})
}
