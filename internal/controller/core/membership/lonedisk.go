package membership

import "github.com/holdfast-storage/holdfast/internal/shared/model"

// LoneDisk returns the disk that may have data that all others are missing, or nil.
func LoneDisk(w *model.World, definition string) *model.Resource {
	for r := range w.Resources.Under(definition) {
		if r.RanAlone && KeepsReplicatedDisk(r) {
			return r
		}
	}
	return nil
}

// KeepsReplicatedDisk reports whether r has a disk of its own below DRBD, active or not, that is not being destroyed.
func KeepsReplicatedDisk(r *model.Resource) bool {
	hasOwnDisk := r.Diskless == model.Diskful && r.BorrowedSharedSpace == ""
	return r.DRBD != nil && hasOwnDisk && !IsLeaving(r)
}
