package replica

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/layersetup"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// A snapshot of a cached volume is a snapshot of its backing storage, taken while that has all writes. It has no cache
// layer and no cache devices, so that restores, backups and scrubs treat it like any other.

// WithoutCaches returns the layers of a snapshot of a replica with the given stack.
func WithoutCaches(stack []v1.LayerType) []v1.LayerType {
	return slices.DeleteFunc(slices.Clone(stack), func(t v1.LayerType) bool {
		l, _ := capability.LayerOf(t)
		return l.IsCache()
	})
}

// SnapshotParts returns the auxiliary devices of a volume that belong in its snapshot.
func SnapshotParts(v model.Volume) []model.VolumePart {
	return slices.DeleteFunc(slices.Clone(v.Parts), func(p model.VolumePart) bool {
		return len(capability.PartOf(p.Suffix).PoolKeys) > 0
	})
}

// CacheObstacle returns why the caches of a replica rule out a snapshot, or "".
func CacheObstacle(w *model.World, r *model.Resource) string { return layersetup.CacheObstacle(w, r) }

// CheckCaches returns an error if a new replica could not get its caches.
func CheckCaches(w *model.World, d *model.Definition, r *model.Resource) error {
	for _, vd := range d.Volumes {
		if err := layersetup.CheckCachePools(w, d, vd, r); err != nil {
			return err
		}
	}
	return nil
}
