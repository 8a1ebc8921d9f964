package scrub

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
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
	for _, r := range replica.Replicas(tx.World, d.Name) {
		recordLostMarks(tx, d, r)
		recordLostQuorum(tx, d, r)
		followInitialSync(tx, d, r)
	}
	if hasOnlySuspects(tx.World, d) {
		put(tx, d.Name, func(all *model.Scrubs) { all.LastDisks = nil })
		snapshotting.MarkDataSuspect(tx, d.Name, "its replicas differed, and one side was removed without a repair")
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

// hasOnlySuspects reports whether differences have ended because disks are gone, and a disk that may be the damaged
// one remains.
func hasOnlySuspects(w *model.World, d *model.Definition) bool {
	last := d.LastScrub()
	if last == nil || last.Outcome != v1.ScrubDifferent {
		return false
	}
	if d.Deleting != nil || d.Rollback != nil || len(w.KnownDifferences(d)) > 0 {
		return false
	}
	for r := range w.Resources.Under(d.Name) {
		for _, difference := range involving(last.Differences, r.Node) {
			v, _ := r.Volume(difference.Volume)
			remains := r.Deleting == nil && slices.Contains(d.Scrubs.LastDisks, r.DiskID(v))
			if vd, _ := d.Volume(v.Number); remains && vd.Deleting == nil && !slices.Contains(last.Intact, r.Node) {
				return true
			}
		}
	}
	return false
}

// recordLostQuorum has the replicas compared after a Primary has been suspended. DRBD 9.3.3 has lost writes that it
// resumed while a peer returned. The satellite reports the known pattern as lost marks; this covers any other.
func recordLostQuorum(tx *model.Tx, d *model.Definition, r *model.Resource) {
	st, ok := tx.ResourceStatus.Get(d.Name, r.Node)
	if !ok || st.DRBD == nil || st.DRBD.Role != drbd.RolePrimary {
		return
	}
	isRecorded := d.Scrubs != nil && d.Scrubs.IsDueEarly
	if !isRecorded && slices.Contains(st.DRBD.Suspended, "quorum") {
		put(tx, d.Name, func(all *model.Scrubs) { all.IsDueEarly = true })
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
	put(tx, d.Name, func(all *model.Scrubs) { all.LostMarks = replica.WithProp(all.LostMarks, r.Node, lost.ID) })
	for peer := range tx.Resources.Under(d.Name) {
		if peer.DRBD != nil && slices.Contains(lost.PeerIDs, peer.DRBD.NodeID) {
			markUnverified(tx, d.Name, peer.Node)
		}
	}
}

// markUnverified makes a replica suspect until a scrub that starts afterwards has compared it.
func markUnverified(tx *model.Tx, resource, node string) {
	put(tx, resource, func(all *model.Scrubs) {
		all.UnverifiedAt = tx.Now
		if !slices.Contains(all.Unverified, node) {
			all.Unverified = append(slices.Clip(all.Unverified), node)
		}
	})
}
