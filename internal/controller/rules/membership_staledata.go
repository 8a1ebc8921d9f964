package rules

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// possiblyStalePeers returns the nodes to which r, whose disk has failed, must not connect. DRBD still counts
// r as a diskful voter, so a peer that connects to r can gain quorum. Without its disk, however, r cannot
// determine whether that peer has missed writes. The peer must first compare its data with another diskful
// replica.
//
// If there is no other diskful replica, a peer that was connected to r when the disk failed has all the data,
// and any other peer is treated as stale.
func possiblyStalePeers(tx *model.Tx, r *model.Resource) []string {
	if !hasSkipDisk(r) {
		return nil
	}
	w := tx.World
	st, known := w.ResourceStatus.Get(r.Definition, r.Node)
	if !known {
		return peersIsolatedToProtectQuorum(r)
	}
	if !slices.ContainsFunc(st.Volumes, isDetached) {
		return nil // all disks are still attached
	}
	justFailed := diskJustFailed(tx, r, st)
	var out []string
	for _, o := range replica.Replicas(w, r.Definition) {
		if sameNode(o, r) || !holdsData(o) || replica.IsConnected(w, r.Definition, r.Node, o.Node) {
			continue
		}
		current, hasOthers := isProvenCurrent(w, r, o)
		connectedAtFailure := !justFailed && !slices.Contains(peersIsolatedToProtectQuorum(r), o.Node)
		if current || (!hasOthers && connectedAtFailure) {
			continue
		}
		out = append(out, o.Node)
	}
	return out
}

// possiblyStalePeersOfDiskless returns the nodes to which a diskless replica must not connect, because a
// replica with a failed disk is isolated from them. The diskless replica could otherwise have quorum through
// the replica with the failed disk and read stale data from such a node.
func possiblyStalePeersOfDiskless(tx *model.Tx, r *model.Resource) []string {
	var wereSuspect []string
	if previous, ok := tx.Base().Resources.Get(r.Definition, r.Node); ok && !replica.HasActiveDisk(previous) {
		wereSuspect = peersIsolatedFromFailedDisks(tx.Base(), r)
	}
	return slices.DeleteFunc(peersIsolatedFromFailedDisks(tx.World, r), func(node string) bool {
		if model.Key(node) == model.Key(r.Node) {
			return true
		}
		isIsolated := slices.Contains(peersIsolatedToProtectQuorum(r), node)
		return !isIsolated && keepsQuorumWith(tx.World, r, node, slices.Contains(wereSuspect, node))
	})
}

// peersIsolatedFromFailedDisks returns the nodes from which the peers of r that have a failed disk are isolated.
func peersIsolatedFromFailedDisks(w *model.World, r *model.Resource) []string {
	var out []string
	for _, o := range replica.Replicas(w, r.Definition) {
		diskFailed := replica.HasActiveDisk(o) && o.DRBD != nil && hasSkipDisk(o)
		if !sameNode(o, r) && diskFailed {
			out = append(out, peersIsolatedToProtectQuorum(o)...)
		}
	}
	return out
}

// keepsQuorumWith reports whether a disk has quorum together with another UpToDate disk, and is still connected
// to the diskless replica r. It has missed no write, and may lose quorum if r withdraws its vote.
//
// If that has been proven before, it holds until a report contradicts it. Reports are missing whenever the controller
// or a satellite restarts, which must not stop I/O.
func keepsQuorumWith(w *model.World, r *model.Resource, node string, wasProven bool) bool {
	d, isDefined := w.Definitions.Get(r.Definition)
	disk, exists := w.Resources.Get(r.Definition, node)
	if !isDefined || !exists || !holdsData(disk) {
		return false
	}
	if quorum, _ := w.Prop(d, replica.KeyQuorum); quorum != drbd.QuorumMajority {
		return false
	}
	others := slices.DeleteFunc(slices.Clone(replica.Replicas(w, r.Definition)),
		func(o *model.Resource) bool { return sameNode(o, disk) })
	if !hasFinalReport(w, disk) {
		return wasProven && !slices.ContainsFunc(others, func(o *model.Resource) bool {
			isWitness := isUpToDateWithQuorum(w, o) || (sameNode(o, r) && hasFinalReport(w, r))
			return isWitness && !replica.IsConnected(w, o.Definition, o.Node, node)
		})
	}
	hasPartner := slices.ContainsFunc(others, func(o *model.Resource) bool {
		isSilent := holdsData(o) && !hasFinalReport(w, o)
		isCurrent := isUpToDateWithQuorum(w, o) || (wasProven && isSilent)
		return isCurrent && replica.IsConnected(w, o.Definition, node, o.Node)
	})
	return hasPartner && isUpToDateWithQuorum(w, disk) && replica.IsConnected(w, r.Definition, node, r.Node)
}

// hasFinalReport reports whether the node of r is online, has reported on r, and is not changing it.
func hasFinalReport(w *model.World, r *model.Resource) bool {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	return ok && w.Online(r.Node) && st.Progress != model.ProgressWorking
}

// isUpToDateWithQuorum reports whether r is known to be UpToDate and to have quorum.
func isUpToDateWithQuorum(w *model.World, r *model.Resource) bool {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	return ok && holdsData(r) && replica.IsUpToDate(w, r) && replica.ReportsQuorum(st)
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

// isProvenCurrent reports whether o is known to have the latest data, where r is the replica with the failed
// disk. That is the case if o and r are both connected to a third replica, and o and that replica are
// UpToDate. The third replica may be marked for deletion. It is also the case if o is connected to all other
// diskful replicas. It is not enough that two nodes that are both disconnected from r are connected to each
// other.
//
// hasOthers reports whether there are any diskful replicas besides r and o.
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
