package rules

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// trackLoneDisk maintains model.Resource.RanAlone, whatever has made the other disks inactive.
func trackLoneDisk(tx *model.Tx, d *model.Definition) {
	only := onlyActiveDisk(tx.World, d)
	for r := range tx.Resources.Under(d.Name) {
		if r.RanAlone && r != only && (!replica.KeepsReplicatedDisk(r) || isReplicatedAgain(tx.World, r)) {
			replica.SetRanAlone(tx, r, false)
			return // the next round marks another disk
		}
	}
	if only != nil && replica.LoneDisk(tx.World, d.Name) == nil {
		replica.SetRanAlone(tx, only, true)
	}
}

// onlyActiveDisk returns the only active disk with complete data if another disk is inactive, and otherwise nil.
func onlyActiveDisk(w *model.World, d *model.Definition) (only *model.Resource) {
	hasInactive := false
	for r := range w.Resources.Under(d.Name) {
		switch {
		case !replica.KeepsReplicatedDisk(r):
			continue
		case r.Inactive:
			hasInactive = true
		case isInconsistent(w, r):
			continue
		case only != nil:
			return nil
		default:
			only = r
		}
	}
	if !hasInactive {
		return nil
	}
	return only
}

func isInconsistent(w *model.World, r *model.Resource) bool {
	st, isKnown := w.ResourceStatus.Get(r.Definition, r.Node)
	return isKnown && slices.ContainsFunc(st.Volumes, func(v model.VolumeStatus) bool {
		return v.DiskState == drbd.DiskInconsistent
	})
}

// isReplicatedAgain reports whether the lone disk sees its data on another active disk, or is the only disk left.
func isReplicatedAgain(w *model.World, lone *model.Resource) bool {
	isOtherDisk := func(r *model.Resource) bool { return r.Node != lone.Node && replica.KeepsReplicatedDisk(r) }
	if !slices.ContainsFunc(replica.Replicas(w, lone.Definition), isOtherDisk) {
		return true
	}
	st, isCurrent := replica.CurrentStatus(w, lone)
	isRunning := !lone.Inactive && w.Online(lone.Node)
	if !isRunning || !isCurrent || st.DRBD == nil {
		return false
	}
	for _, l := range st.DRBD.Links {
		peer, exists := w.Resources.Get(lone.Definition, l.Peer)
		isBehind := func(v model.Volume) bool { return replica.PeerVolume(l, v.Number).Disk != drbd.DiskUpToDate }
		if exists && replica.HasActiveDisk(peer) && !slices.ContainsFunc(lone.Volumes, isBehind) {
			return true
		}
	}
	return false
}

// resumeActivations activates the replicas that had to wait for a lone disk.
func resumeActivations(tx *model.Tx, d *model.Definition) {
	for _, r := range replicas(tx, d.Name) {
		isDue := replica.IsActivationDeferred(r) && r.Deleting == nil
		if isDue && replica.ActivationBlocker(tx.World, r) == nil {
			replica.Activate(tx, r)
		}
	}
}
