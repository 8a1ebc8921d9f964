package rules

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// possiblyStalePeers returns the nodes to which a replica with a failed disk must not connect. DRBD counts
// its vote as that of a disk with the data, but the replica cannot determine whether a reconnecting node has
// the writes that happened in the meantime. Only diskful replicas can determine that. If there are none, a
// node that was connected when the disk failed has all the data, and any other node does not.
func possiblyStalePeers(tx *model.Tx, r *model.Resource) []string {
	if !hasSkipDisk(r) {
		return nil
	}
	w := tx.World
	st, known := w.ResourceStatus.Get(r.Definition, r.Node)
	if !known {
		return isolatedForVotes(r)
	}
	if !slices.ContainsFunc(st.Volumes, isDetached) {
		return nil // local writes still reach its disks
	}
	justFailed := diskJustFailed(tx, r, st)
	var out []string
	for _, o := range replica.Replicas(w, r.Definition) {
		if sameNode(o, r) || !holdsData(o) || replica.IsConnected(w, r.Definition, r.Node, o.Node) {
			continue
		}
		current, hasOthers := isProvenCurrent(w, r, o)
		if wasTrusted := !justFailed && !slices.Contains(isolatedForVotes(r), o.Node); current ||
			(!hasOthers && wasTrusted) {
			continue
		}
		out = append(out, o.Node)
	}
	return out
}

// possiblyStalePeersOfDiskless returns the nodes to which a diskless replica must not connect, because a
// replica with a failed disk is isolated from them. The diskless replica would get the vote of the failed
// disk and could read stale data.
func possiblyStalePeersOfDiskless(w *model.World, r *model.Resource) []string {
	var out []string
	for _, o := range replica.Replicas(w, r.Definition) {
		diskFailed := replica.HasActiveDisk(o) && o.DRBD != nil && hasSkipDisk(o)
		if !sameNode(o, r) && diskFailed {
			out = append(out, isolatedForVotes(o)...)
		}
	}
	return slices.DeleteFunc(out, func(node string) bool { return model.Key(node) == model.Key(r.Node) })
}

// diskJustFailed reports whether, in this transaction, a disk that was attached is reported as failed, or
// SkipDisk was set for a detached disk.
func diskJustFailed(tx *model.Tx, r *model.Resource, st *model.ResourceStatus) bool {
	previous, known := tx.Base().Resources.Get(r.Definition, r.Node)
	before, reported := tx.Base().ResourceStatus.Get(r.Definition, r.Node)
	return slices.ContainsFunc(st.Volumes, func(v model.VolumeStatus) bool {
		if !isDetached(v) || v.DiskState == "" {
			return false
		}
		if !known || !hasSkipDisk(previous) {
			return true
		}
		if !reported {
			return false
		}
		old, has := before.Volume(v.Number)
		return has && !isDetached(old)
	})
}

// isDetached reports whether DRBD does not use the disk of a volume. The state is empty if DRBD is not
// running.
func isDetached(v model.VolumeStatus) bool {
	return slices.Contains([]string{"", drbd.DiskFailed, drbd.DiskDiskless}, v.DiskState)
}

// holdsData reports whether a replica, active or not, has a disk with usable data.
func holdsData(r *model.Resource) bool {
	usableDisk := r.Diskless == model.Diskful && !hasSkipDisk(r)
	return r.DRBD != nil && r.Deleting == nil && usableDisk
}

// isProvenCurrent reports whether o has compared its data with a diskful replica that r is connected to, or
// with all other diskful replicas. Two nodes that r is disconnected from cannot confirm each other. A replica
// that is marked for deletion can confirm o as long as it exists. hasOthers reports whether there are any
// diskful replicas to compare with.
func isProvenCurrent(w *model.World, r, o *model.Resource) (current, hasOthers bool) {
	connectedToAll := true
	for _, x := range replica.Replicas(w, r.Definition) {
		usableDisk := x.DRBD != nil && x.Diskless == model.Diskful && !hasSkipDisk(x)
		if sameNode(x, r) || sameNode(x, o) || !usableDisk {
			continue
		}
		connectedToO := replica.IsConnected(w, o.Definition, o.Node, x.Node)
		connectedToBoth := connectedToO && replica.IsConnected(w, r.Definition, r.Node, x.Node)
		if connectedToBoth && replica.IsUpToDate(w, x) && replica.IsUpToDate(w, o) {
			return true, true
		}
		if holdsData(x) {
			hasOthers, connectedToAll = true, connectedToAll && connectedToO
		}
	}
	return hasOthers && connectedToAll, hasOthers
}
