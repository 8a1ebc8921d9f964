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
	lone := membership.LoneDisks(tx.World, d.Name)
	if len(lone) == 0 {
		lone = newLoneDisks(tx, d, only)
	} else {
		lone = slices.DeleteFunc(lone, func(r *model.Resource) bool {
			return r != only && isReplicatedAgain(tx.World, r)
		})
	}
	for _, r := range replicas(tx, d.Name) {
		if isLone := slices.Contains(lone, r); isLone != r.RanAlone {
			replica.SetRanAlone(tx, r, isLone)
		}
	}
}

// newLoneDisks returns the disks that may be ahead of all others from now on.
func newLoneDisks(tx *model.Tx, d *model.Definition, only *model.Resource) []*model.Resource {
	disks := slices.DeleteFunc(replicas(tx, d.Name), func(r *model.Resource) bool {
		return !membership.KeepsReplicatedDisk(r)
	})
	if len(disks) < 2 {
		return nil
	}
	if hasLostLoneDisk(tx, d) {
		return []*model.Resource{successor(tx.World, disks)}
	}
	if ahead := diskBesideRevived(tx, d, disks); ahead != nil {
		return []*model.Resource{ahead}
	}
	if only != nil && !mayBeBehind(tx, d, only) {
		return []*model.Resource{only}
	}
	isSource := func(r *model.Resource) bool { return !r.Inactive && !replica.IsIncomplete(tx.World, r) }
	if only == nil && slices.ContainsFunc(disks, isSource) {
		return nil
	}
	if inDoubt := disksInDoubt(tx, disks, only); len(inDoubt) > 0 {
		return inDoubt
	}
	// The trash can bring inactive disks back without those that were active.
	isActive := func(r *model.Resource) bool { return !r.Inactive }
	if last := replica.LastDeactivated(disks); !slices.ContainsFunc(disks, isActive) && !last.CurrentUntil.IsZero() {
		return []*model.Resource{last}
	}
	return nil
}

// diskBesideRevived returns the disk that has run without quorum, if the transaction has canceled the deletion of all
// others. Otherwise, it returns nil.
func diskBesideRevived(tx *model.Tx, d *model.Definition, disks []*model.Resource) *model.Resource {
	stayed := slices.DeleteFunc(slices.Clone(disks), func(r *model.Resource) bool {
		old, existed := tx.Base().Resources.Get(d.Name, r.Node)
		isRevived := existed && old.UUID == r.UUID && membership.IsLeaving(old) && r.Deleting == nil
		return isRevived && !replica.IsInUse(tx.World, r)
	})
	if len(stayed) != 1 || stayed[0].Inactive || d.Props[model.KeyQuorum] != drbd.QuorumOff {
		return nil
	}
	if old, existed := tx.Base().Resources.Get(d.Name, stayed[0].Node); !existed || membership.IsLeaving(old) {
		return nil
	}
	return stayed[0]
}

// hasLostLoneDisk reports whether the transaction has removed a lone disk before another disk had caught up with it.
// A move removes its source in the very transaction that clears the flag, which is no loss.
func hasLostLoneDisk(tx *model.Tx, d *model.Definition) bool {
	return slices.ContainsFunc(membership.LoneDisks(tx.Base(), d.Name), func(old *model.Resource) bool {
		r, exists := tx.Resources.Get(d.Name, old.Node)
		return !exists || r.UUID != old.UUID || (r.RanAlone && !membership.KeepsReplicatedDisk(r))
	})
}

// successor returns the disk with the newest data after the loss of the lone disk. A complete disk that was never
// deactivated has been copied from the lone disk, even if that could no longer report it.
func successor(w *model.World, disks []*model.Resource) *model.Resource {
	for _, r := range disks {
		if !r.Inactive && r.CurrentUntil.IsZero() && replica.WasUpToDate(w, r) {
			return r
		}
	}
	return replica.LastDeactivated(disks)
}

// disksInDoubt returns the disks that have just become inactive, and the only active one, which may be nil. If one of
// the former had quorum to the end, it is the only result.
func disksInDoubt(tx *model.Tx, disks []*model.Resource, only *model.Resource) (out []*model.Resource) {
	for _, r := range disks {
		old, existed := tx.Base().Resources.Get(r.Definition, r.Node)
		hasJustLeft := existed && !old.Inactive && r.Inactive && !replica.IsIncomplete(tx.World, r)
		if hasJustLeft && replica.HasQuorum(tx.Base(), old) {
			return []*model.Resource{r}
		}
		if hasJustLeft || r == only {
			out = append(out, r)
		}
	}
	return out
}

// mayBeBehind reports whether there is reason to doubt that an active disk has received the latest writes.
func mayBeBehind(tx *model.Tx, d *model.Definition, disk *model.Resource) bool {
	if st, isKnown := tx.ResourceStatus.Get(d.Name, disk.Node); isKnown && tx.Online(disk.Node) {
		return st.DRBD != nil && replica.MayHaveMissedWrites(tx.World, disk)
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
		case replica.IsIncomplete(w, r):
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

// isReplicatedAgain reports whether the lone disk sees its data on another active disk, or is the only disk left.
func isReplicatedAgain(w *model.World, lone *model.Resource) bool {
	isOtherDisk := func(r *model.Resource) bool { return r.Node != lone.Node && membership.KeepsReplicatedDisk(r) }
	if !slices.ContainsFunc(replica.Replicas(w, lone.Definition), isOtherDisk) {
		return true
	}
	st, isCurrent := replica.CurrentStatus(w, lone)
	isRunning := !lone.Inactive && w.Online(lone.Node) && !hasSkipDisk(lone)
	if !isRunning || !isCurrent || st.DRBD == nil {
		return false
	}
	for _, l := range st.DRBD.Links {
		peer, exists := w.Resources.Get(lone.Definition, l.Peer)
		isBehind := func(v model.Volume) bool {
			own, _ := st.Volume(v.Number)
			hasContent := !own.Deleted && replica.HasContent(w, lone.Definition, v.Number)
			return hasContent && replica.PeerVolume(l, v.Number).Disk != drbd.DiskUpToDate
		}
		if exists && replica.HasActiveDisk(peer) && !slices.ContainsFunc(lone.Volumes, isBehind) {
			return true
		}
	}
	return false
}

// resumeActivations activates the replicas that had to wait for a lone disk.
func resumeActivations(tx *model.Tx, d *model.Definition) {
	for _, r := range replicas(tx, d.Name) {
		isDue := replica.IsActivationDeferred(r) && !membership.IsLeaving(r)
		if isDue && replica.ActivationBlocker(tx.World, r) == nil {
			replica.Activate(tx, r)
		}
	}
}
