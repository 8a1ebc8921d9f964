package membership

import "github.com/holdfast-storage/holdfast/internal/shared/model"

// LoneDisks returns the disks that may have data that all others are missing; see model.Resource.RanAlone.
func LoneDisks(w *model.World, definition string) (disks []*model.Resource) {
	for r := range w.Resources.Under(definition) {
		if r.RanAlone && KeepsReplicatedDisk(r) {
			disks = append(disks, r)
		}
	}
	return disks
}

// KeepsReplicatedDisk reports whether r has a disk of its own below DRBD, active or not, that is not being destroyed.
func KeepsReplicatedDisk(r *model.Resource) bool {
	hasOwnDisk := r.Diskless == model.Diskful && r.BorrowedSharedSpace == ""
	return r.DRBD != nil && hasOwnDisk && !IsLeaving(r)
}
