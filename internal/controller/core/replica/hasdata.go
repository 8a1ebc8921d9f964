package replica

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// This file decides whether a replica has the data. DRBD's disk state alone does not prove that: an idle replica
// stays UpToDate after its disk has died.

// reliability ranks the evidence about the storage of a replica.
type reliability int

const (
	// storageLost is missing or dead.
	storageLost reliability = iota
	// storageUnknown may work, but its pool has a problem or cannot be scanned.
	storageUnknown
	// storageFailing has the data, but its pool is full, or SMART predicts the failure of a disk.
	storageFailing
	storageSound
)

// storageFault returns why a node has last reported the storage of a replica as missing or dead, or "".
func storageFault(w *model.World, r *model.Resource) string {
	if st, ok := w.ResourceStatus.Get(r.Definition, r.Node); ok {
		for i := range st.Volumes {
			if fault := st.Volumes[i].StorageFault; fault != "" {
				return fault
			}
		}
	}
	return ""
}

// reliabilityOf ranks the storage of a replica, and gives the cause unless it is sound.
func reliabilityOf(w *model.World, r *model.Resource) (rank reliability, cause string) {
	if fault := storageFault(w, r); fault != "" {
		return storageLost, "has lost its storage (" + fault + ")"
	}
	if prop.IsTrue(r.Props[KeySkipDisk]) {
		if st, ok := w.ResourceStatus.Get(r.Definition, r.Node); ok && !slices.ContainsFunc(st.Volumes, IsAttached) {
			return storageLost, "has a failed disk"
		}
		return storageUnknown, "has a disk that is marked as failed"
	}
	rank = storageSound
	for _, pool := range poolsOf(r) {
		st, ok := w.PoolStatus.Get(r.Node, pool)
		if !ok {
			continue
		}
		if st.Problem != nil && !st.IsFull() {
			return storageUnknown, "is in the unusable storage pool '" + pool + "'"
		}
		if st.IsFull() {
			rank, cause = storageFailing, "is in the full storage pool '"+pool+"'"
		}
		if st.HasFailingDisk() {
			rank, cause = storageFailing, "is in storage pool '"+pool+"', which has a failing disk"
		}
	}
	return rank, cause
}

func poolsOf(r *model.Resource) (pools []string) {
	for _, v := range r.Volumes {
		pools = append(pools, v.Pool)
		for _, part := range v.Parts {
			pools = append(pools, part.Pool)
		}
	}
	return pools
}

// HasLostStorage reports whether the storage of a replica is known to be missing or dead.
func HasLostStorage(w *model.World, r *model.Resource) bool {
	rank, _ := reliabilityOf(w, r)
	return rank == storageLost
}

// MayHaveMissedWrites reports whether other nodes may have written to a resource without a replica. DRBD keeps the
// disk of such a replica UpToDate until it reconnects.
func MayHaveMissedWrites(w *model.World, r *model.Resource) bool {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	return ok && slices.ContainsFunc(st.Volumes, func(v model.VolumeStatus) bool {
		return isVolumeWithoutQuorum(v) && HasContent(w, r.Definition, v.Number)
	})
}

// HasContent reports whether a volume is part of a resource's data: it is neither being deleted, nor being added to
// the running resource and not yet usable. Both can last as long as a node is offline.
func HasContent(w *model.World, definition string, number int) bool {
	d, exists := w.Definitions.Get(definition)
	if !exists {
		return true
	}
	vd, _ := d.Volume(number)
	return vd.Deleting == nil && !isUnfinished(w, d, vd)
}

// HasUnfinishedVolume reports whether a volume that is added to a running resource is not usable yet.
func HasUnfinishedVolume(w *model.World, d *model.Definition) bool {
	return slices.ContainsFunc(d.Volumes, func(vd model.VolumeDefinition) bool { return isUnfinished(w, d, vd) })
}

func isUnfinished(w *model.World, d *model.Definition, vd model.VolumeDefinition) bool {
	if vd.Initialized || vd.Deleting != nil {
		return false
	}
	for r := range w.Resources.Under(d.Name) {
		if v, _ := r.Volume(vd.Number); v.HotAdd != "" {
			return true
		}
	}
	return false
}

// MayHaveData reports whether the disk of a replica can be a good copy, so that its removal needs a substitute.
func MayHaveData(w *model.World, r *model.Resource) bool {
	return len(r.Volumes) > 0 && !HasLostStorage(w, r) && !isAllInconsistent(w, r.Definition, r.Node)
}

// Doubt returns why peer cannot take the place of the disk of r even if DRBD shows it as UpToDate, or "". The text
// continues a sentence about peer. Every decision to remove or overwrite a disk depends on this function.
func Doubt(w *model.World, r, peer *model.Resource) string {
	rank, cause := reliabilityOf(w, peer)
	if rank == storageLost {
		return cause
	}
	if !MayHaveData(w, r) {
		return ""
	}
	if own, _ := reliabilityOf(w, r); rank < max(own, storageFailing) {
		return cause
	}
	if r.RanAlone {
		return "may be missing writes from the time when this disk was the only active one"
	}
	// Deactivating a replica is the user's way to give up its side of a difference without a repair.
	if d, ok := w.Definitions.Get(r.Definition); ok && !r.Inactive && mayBeDamaged(w, d, peer.Node) {
		return "may have wrong data until a scrub has confirmed or repaired it"
	}
	if hasMarksToward(w, peer, r) || hasMarksToward(w, r, peer) {
		return "is UpToDate, but has blocks that are marked out of sync with this disk"
	}
	return ""
}

func mayBeDamaged(w *model.World, d *model.Definition, node string) bool {
	s := d.RunningScrub()
	return w.Suspicion(d, node) != "" || (s.HasFindings() && !slices.Contains(s.Result.Intact, node))
}

// IsInFullPool reports whether writes to a replica may block or fail because its data has no more room.
func IsInFullPool(w *model.World, r *model.Resource) bool {
	return slices.ContainsFunc(r.Volumes, func(v model.Volume) bool {
		st, ok := w.PoolStatus.Get(r.Node, v.Pool)
		return ok && st.IsFull()
	})
}
