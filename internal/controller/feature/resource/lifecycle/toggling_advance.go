package lifecycle

import (
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// advanceToggles moves each toggle between diskful and diskless to its next phase if the satellites' reports allow
// it.
func advanceToggles(tx *model.Tx, d *model.Definition) {
	if d.Deleting != nil {
		return
	}
	for _, r := range replica.Replicas(tx.World, d.Name) {
		if r.Toggle != model.ToggleNone && r.Deleting == nil {
			advanceReplica(tx, r)
		}
	}
}

func advanceReplica(tx *model.Tx, r *model.Resource) {
	switch r.Toggle {
	case model.ToggleAddRequested:
		// The peers must expect the disk before it appears.
		if MayJoin(tx.World, r) {
			next := *r
			next.Toggle = model.ToggleAdding
			tx.PutResource(&next)
		}
	case model.ToggleAdding:
		if isAttached(tx.World, r) {
			tx.PutResource(asDiskful(r))
		}
	case model.ToggleRemoveRequested:
		// Disks are removed one at a time, and never the last UpToDate disk.
		isRedundant := replica.HasDataElsewhere(tx.World, r) && !replica.MayWriteUnseen(tx.World, r)
		if isRedundant && !replica.IsPeerRemovingDisk(tx.World, r) {
			next := asRemoving(r)
			next.DiskRemovalCount++
			tx.PutResource(next)
		}
	case model.ToggleRemoving:
		if isDropped(tx.World, r) {
			replica.FinishRemoveDisk(tx, r)
		}
	}
}

// asDiskful returns a copy of r in the state after its new disk has been attached.
func asDiskful(r *model.Resource) *model.Resource {
	next := *r
	next.Toggle, next.Diskless, next.MayHaveFormerDisk = model.ToggleNone, model.Diskful, false
	return &next
}

// asRemoving returns a copy of r in the phase in which it releases its disk.
func asRemoving(r *model.Resource) *model.Resource {
	next := *r
	next.Toggle, next.Diskless = model.ToggleRemoving, r.ToggleTo
	if next.Diskless == model.Diskful {
		next.Diskless = model.DRBDDiskless
	}
	return &next
}

// isAttached reports whether DRBD has attached the new disk of every volume. It returns false while the
// replica is inactive, because the reported state is then that of the backing storage.
func isAttached(w *model.World, r *model.Resource) bool {
	st, ok := replica.FinishedStatus(w, r)
	ready := ok && st.Progress == model.ProgressReady
	if !ready || r.Inactive || membership.IsJoining(r) {
		return false
	}
	for _, v := range r.Volumes {
		if vs, ok := st.Volume(v.Number); !ok || replica.IsMissingDisk(vs) {
			return false
		}
	}
	return true
}

// isDropped reports whether the storage of every volume has been deleted.
func isDropped(w *model.World, r *model.Resource) bool {
	st, ok := replica.FinishedStatus(w, r)
	if !ok {
		return false
	}
	for _, v := range r.Volumes {
		if vs, ok := st.Volume(v.Number); !ok || (!vs.StorageDestroyed && !vs.Deleted) {
			return false
		}
	}
	return true
}
