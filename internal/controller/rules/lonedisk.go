package rules

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// trackLoneDisk maintains model.Resource.RanAlone, whatever has made the other disks inactive.
func trackLoneDisk(tx *model.Tx, d *model.Definition) {
	only := onlyActiveDisk(tx.World, d)
	lone := membership.LoneDisk(tx.World, d.Name)
	if lone == nil {
		lone = newLoneDisk(tx, d, only)
	} else if lone != only && isReplicatedAgain(tx.World, lone) {
		lone = nil
	}
	for _, r := range replicas(tx, d.Name) {
		if isLone := r == lone; isLone != r.RanAlone {
			replica.SetRanAlone(tx, r, isLone)
		}
	}
}

// newLoneDisk returns the disk that is ahead of all others from now on, or nil.
func newLoneDisk(tx *model.Tx, d *model.Definition, only *model.Resource) *model.Resource {
	disks := slices.DeleteFunc(replicas(tx, d.Name), func(r *model.Resource) bool {
		return !membership.KeepsReplicatedDisk(r)
	})
	if len(disks) < 2 {
		return nil
	}
	if old := membership.LoneDisk(tx.Base(), d.Name); old != nil {
		isSame := func(r *model.Resource) bool { return r.UUID == old.UUID }
		if isLost := !slices.ContainsFunc(disks, isSame); isLost {
			byAge := func(a, b *model.Resource) int { return a.CurrentUntil.Compare(b.CurrentUntil) }
			return slices.MaxFunc(disks, byAge)
		}
	}
	if only == nil || !mayBeBehind(tx, d, only) {
		return only
	}
	for _, r := range disks {
		old, existed := tx.Base().Resources.Get(d.Name, r.Node)
		hasJustLeft := existed && !old.Inactive && r.Inactive
		if hasJustLeft && !isInconsistent(tx.World, r) {
			return r
		}
	}
	return only
}

// mayBeBehind reports whether there is reason to doubt that an active disk has received the latest writes.
func mayBeBehind(tx *model.Tx, d *model.Definition, disk *model.Resource) bool {
	if st, isKnown := tx.ResourceStatus.Get(d.Name, disk.Node); isKnown && tx.Online(disk.Node) {
		return st.DRBD != nil && !replica.ReportsQuorum(st)
	}
	// DRBD may be running although the satellite is not.
	return !awaitsFirstReports(tx, d) && replica.IsUnreachable(tx.World, disk)
}

// onlyActiveDisk returns the only active disk with complete data if another disk is inactive, and otherwise nil.
func onlyActiveDisk(w *model.World, d *model.Definition) (only *model.Resource) {
	hasInactive := false
	for r := range w.Resources.Under(d.Name) {
		switch {
		case !membership.KeepsReplicatedDisk(r):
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
	isOtherDisk := func(r *model.Resource) bool { return r.Node != lone.Node && membership.KeepsReplicatedDisk(r) }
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

// holdsBackOlderDisk reports whether quorum must be on, because an active disk would otherwise be usable before it has
// been compared with the lone disk. If quorum is off and the lone disk is active, the satellite does that instead.
func holdsBackOlderDisk(w *model.World, d *model.Definition, isQuorumOn bool) bool {
	lone := membership.LoneDisk(w, d.Name)
	if lone == nil || (!lone.Inactive && !isQuorumOn) {
		return false
	}
	return slices.ContainsFunc(replica.Replicas(w, d.Name), func(r *model.Resource) bool {
		return r != lone && replica.HasActiveDisk(r) && !isInconsistent(w, r)
	})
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
