package replica

import "github.com/holdfast-storage/holdfast/internal/shared/model"

// LoneDisk returns the disk that may have data that all others are missing, or nil.
func LoneDisk(w *model.World, definition string) *model.Resource {
	for r := range w.Resources.Under(definition) {
		if r.RanAlone && r.Diskless == model.Diskful && r.Deleting == nil {
			return r
		}
	}
	return nil
}

// SetRanAlone sets model.Resource.RanAlone.
func SetRanAlone(tx *model.Tx, r *model.Resource, ranAlone bool) {
	next := *r
	next.RanAlone = ranAlone
	tx.PutResource(&next)
}
