package rules

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// recordDataLoss records that a definition has lost its last disk, which distinguishes it from a
// definition that was never placed. A rollback removes all disks only temporarily.
func recordDataLoss(tx *model.Tx, d *model.Definition) {
	noDisks := len(d.Volumes) > 0 && !slices.ContainsFunc(replicas(tx, d.Name), func(r *model.Resource) bool {
		return r.Diskless == model.Diskful || r.Toggle != model.ToggleNone
	})
	isKept := func(r *model.Resource) bool { return r.Deleting == nil && r.Diskless == model.Diskful }
	switch {
	case d.Truncated && slices.ContainsFunc(replicas(tx, d.Name), isKept):
		next := *d
		next.Truncated = false
		tx.PutDefinition(&next)
	case !noDisks && d.DataLost != nil:
		next := *d
		next.DataLost = nil
		tx.PutDefinition(&next)
	case d.DataLost != nil || d.Rollback != nil: // already recorded, or a rollback replaces the disks
	case noDisks && hadData(tx.Base(), d):
		next := *d
		next.DataLost = new(tx.Now)
		tx.PutDefinition(&next)
	}
}

// hadData reports whether a disk had been created for one of the definition's volumes.
func hadData(before *model.World, d *model.Definition) bool {
	for r := range before.Resources.Under(d.Name) {
		if r.Diskless == model.Diskful && slices.ContainsFunc(r.Volumes, func(v model.Volume) bool {
			vd, ok := d.Volume(v.Number)
			// Volume.Created is cleared when a deletion starts; Resource.Created is not.
			created := v.Created || r.Created != nil
			return created && ok && vd.Deleting == nil
		}) {
			return true
		}
	}
	return false
}
