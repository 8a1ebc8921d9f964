package rules

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// setDeletionDeferred defers the deletion of a replica, so that it keeps running as before, or ends the
// deferral. The satellite also asks DRBD whether a peer has the data before it releases a disk. That check
// alone is not enough: after a reboot, a deleted replica is not brought up again, so DRBD cannot answer.
func setDeletionDeferred(tx *model.Tx, r *model.Resource, deferred bool) {
	m := r.DRBD.Membership
	switch wasDeferred := m.Stage == model.StageDeletionDeferred; {
	case deferred && !wasDeferred:
		m.Stage = model.StageDeletionDeferred
		if r.Inactive {
			r, _ = replica.Activate(tx, r) // only a running replica can be a sync source; a blocker only delays that
		}
		storeMembership(tx, r, m)
	case !deferred && wasDeferred:
		m.Stage = model.StageMember
		storeMembership(tx, r, m)
	}
}

// mustDeferDeletion reports whether the deletion of a replica has to wait, because no remaining replica is
// known to have its data, because another node's quorum depends on its vote, or because its disk runs on without a
// satellite. It never waits if the entire definition is being deleted.
func mustDeferDeletion(tx *model.Tx, d *model.Definition, r *model.Resource) bool {
	if r.Deleting == nil || d.Deleting != nil {
		return false
	}
	if (r.Inactive && !replica.IsDeletionBlocked(tx.World, r)) || membership.IsExcluded(r) {
		return false
	}
	isUndecided := membership.IsDeletionDeferred(r) && awaitsFirstReports(tx, d)
	if isUndecided || awaitsSuccessor(tx.World, r) || len(replica.NodesNeedingVote(tx.World, r)) > 0 {
		return true
	}
	if r.Diskless != model.Diskful {
		return mayNeedFormerDisk(tx, r)
	}
	others, volumes := remainingDiskful(tx, r), volumesWithData(d, r)
	if len(others) == 0 || len(volumes) == 0 {
		return false
	}
	// Such a disk keeps its configuration. If the others stopped counting it, both sides of a partition could write.
	if replica.RunsWithoutSatellite(tx.World, r) {
		return true
	}
	// A deletion that has begun is interrupted only if its node is found offline.
	hasBegun := !isJustDeleted(tx, r) && !membership.IsDeletionDeferred(r)
	if replica.MayWriteUnseen(tx.World, r) && (!hasBegun || (!tx.Online(r.Node) && !awaitsFirstReports(tx, d))) {
		return true
	}
	if membership.IsDeletionDeferred(r) && tx.Online(r.Node) && !replica.HasScanned(tx.World, r) {
		return true // the status may still show the connections from before the node went offline
	}
	if slices.ContainsFunc(others, func(o *model.Resource) bool { return hasAllData(tx, r, o, volumes) }) {
		return false
	}
	st, ok := tx.ResourceStatus.Get(r.Definition, r.Node)
	switch {
	case !ok || st.DRBD == nil || !tx.Online(r.Node):
		storageMissing := ok && st.Problem != nil && st.Problem.RetCode.Number() == v1.FailNotFoundVolume.Number()
		if membership.IsDeletionDeferred(r) && !storageMissing {
			return true
		}
		return isJustDeleted(tx, r) && !slices.ContainsFunc(others, func(o *model.Resource) bool {
			return mayHaveLatestData(tx, r, o, volumes)
		})
	case st.DRBD.DiskKept:
		return true
	}
	return membership.IsDeletionDeferred(r) && mayHaveValidData(st, volumes)
}

// mayNeedFormerDisk reports whether a replica that is becoming diskless has yet to pass on what its node has written
// while it was offline.
func mayNeedFormerDisk(tx *model.Tx, r *model.Resource) bool {
	if !membership.MayRetainDisk(r) || len(remainingDiskful(tx, r)) == 0 {
		return false
	}
	if !tx.Online(r.Node) {
		return replica.MayWriteUnseen(tx.World, r)
	}
	st, _ := tx.ResourceStatus.Get(r.Definition, r.Node)
	return membership.IsDeletionDeferred(r) &&
		(!replica.HasScanned(tx.World, r) || (st.DRBD != nil && st.DRBD.DiskKept))
}

// hasDiverged reports whether the deletion of r waits for peers that DRBD refuses to give its data to.
func hasDiverged(tx *model.Tx, r *model.Resource) bool {
	if !membership.IsDeletionDeferred(r) || r.Diskless != model.Diskful || !tx.Online(r.Node) {
		return false
	}
	st, _ := tx.ResourceStatus.Get(r.Definition, r.Node)
	if !replica.HasScanned(tx.World, r) || st.DRBD == nil || st.DRBD.Adjusting {
		return false
	}
	others := remainingDiskful(tx, r)
	canReconnect := func(o *model.Resource) bool { return !isStandAloneTo(st, o) }
	return len(others) > 0 && !slices.ContainsFunc(others, canReconnect)
}

// awaitsFirstReports reports whether a node with a replica has neither reported nor been found offline yet.
func awaitsFirstReports(tx *model.Tx, d *model.Definition) bool {
	return slices.ContainsFunc(replicas(tx, d.Name), func(r *model.Resource) bool {
		return replica.IsNodeUndecided(tx.World, r.Node)
	})
}

// isJustDeleted reports whether the deletion of a replica was requested in this transaction.
func isJustDeleted(tx *model.Tx, r *model.Resource) bool {
	previous, ok := tx.Base().Resources.Get(r.Definition, r.Node)
	return ok && previous.UUID == r.UUID && previous.Deleting == nil
}

// remainingDiskful returns the diskful replicas that remain after r is deleted and can receive its data.
// Inactive replicas cannot receive data.
func remainingDiskful(tx *model.Tx, r *model.Resource) []*model.Resource {
	return slices.DeleteFunc(replicas(tx, r.Definition), func(o *model.Resource) bool {
		active := o.Deleting == nil && !o.Inactive && o.DRBD != nil
		diskful := o.Diskless == model.Diskful || o.Toggle == model.ToggleAdding
		return !active || !diskful
	})
}

// volumesWithData returns the numbers of the replica's volumes that have been initialized.
func volumesWithData(d *model.Definition, r *model.Resource) []int {
	var out []int
	for _, v := range r.Volumes {
		if vd, ok := d.Volume(v.Number); ok && vd.Deleting == nil && vd.Initialized {
			out = append(out, v.Number)
		}
	}
	return out
}

// hasAllData reports whether o is known to have all the data of r, which is being deleted. o must be
// UpToDate. If r is up, it must be connected to o. If r is offline, it must have been connected to o when it
// last reported.
func hasAllData(tx *model.Tx, r, o *model.Resource, volumes []int) bool {
	mustConnect := replica.IsUpWithoutPeer(tx.World, r.Definition, r.Node, o.Node) && !cannotComeUp(tx, r)
	return hasDiskStates(tx, o, volumes, drbd.DiskUpToDate) && !mustConnect && mayHaveLatestData(tx, r, o, volumes)
}

// cannotComeUp reports whether DRBD is down because the storage of a replica is missing or has no valid header, for
// example because the deletion has interrupted its creation. Such a replica would never connect.
func cannotComeUp(tx *model.Tx, r *model.Resource) bool {
	st, ok := replica.CurrentStatus(tx.World, r)
	if !ok || st.Problem == nil || st.DRBD == nil {
		return false
	}
	code := st.Problem.RetCode.Number()
	isUnusable := code == v1.FailUUIDVolume.Number() || code == v1.FailNotFoundVolume.Number()
	return isUnusable && st.DRBD.Role == ""
}

// mayHaveLatestData reports whether o may have the latest data, as far as the controller knows.
func mayHaveLatestData(tx *model.Tx, r, o *model.Resource, volumes []int) bool {
	return hasDiskStates(tx, o, volumes, drbd.DiskUpToDate, drbd.DiskConsistent) &&
		replica.Doubt(tx.World, r, o) == "" && !replica.IsDisconnected(tx.World, r.Definition, r.Node, o.Node)
}

// hasDiskStates reports whether the node of o is online and reports one of the given disk states for each of
// the volumes.
func hasDiskStates(tx *model.Tx, o *model.Resource, volumes []int, states ...string) bool {
	st, ok := tx.ResourceStatus.Get(o.Definition, o.Node)
	return ok && tx.Online(o.Node) && !slices.ContainsFunc(volumes, func(n int) bool {
		v, reported := st.Volume(n)
		return !reported || !slices.Contains(states, v.DiskState)
	})
}

// mayHaveValidData reports whether any of the volumes is UpToDate or in a state that DRBD has not resolved
// yet.
func mayHaveValidData(st *model.ResourceStatus, volumes []int) bool {
	invalid := []string{drbd.DiskOutdated, drbd.DiskInconsistent, drbd.DiskDiskless, drbd.DiskFailed}
	return slices.ContainsFunc(volumes, func(n int) bool {
		v, reported := st.Volume(n)
		return !reported || !slices.Contains(invalid, v.DiskState)
	})
}

// isStandAloneTo reports whether st shows a StandAlone connection to o. The data of the two replicas has then
// diverged or will never be compared.
func isStandAloneTo(st *model.ResourceStatus, o *model.Resource) bool {
	return slices.ContainsFunc(st.DRBD.Links, func(l link.DRBDLink) bool {
		return model.Key(l.Peer) == model.Key(o.Node) && l.State == drbd.StandAlone
	})
}
