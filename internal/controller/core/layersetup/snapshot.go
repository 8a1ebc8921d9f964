package layersetup

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func isCache(t v1.LayerType) bool {
	l, _ := capability.LayerOf(t)
	return l.IsCache()
}

// CacheObstacle returns why the caches of a replica rule out a snapshot, or "".
func CacheObstacle(w *model.World, r *model.Resource) string {
	st, _ := w.NodeStatus.Get(r.Node)
	switch {
	case !slices.ContainsFunc(r.Stack, isCache):
		return ""
	case model.HasLayer(r.Stack, v1.LayerTypeBcache):
		return "the layer BCACHE keeps data outside the backing storage"
	case model.HasLayer(r.Stack, v1.LayerTypeWritecache) && !model.HasLayer(r.Stack, v1.LayerTypeDrbd):
		return "without DRBD, nothing can pause the writes while the layer WRITECACHE is written back"
	case model.HasLayer(r.Stack, v1.LayerTypeCache) && writesBack(w, r):
		return "the layer CACHE keeps data outside the backing storage, because Cache/OpMode is writeback"
	case r.Inactive:
		return "it is inactive, so its cache cannot be checked"
	case st == nil || st.Host == nil || !st.Host.CanWriteBack:
		return "its satellite is too old to write back a cache for a snapshot"
	}
	return ""
}

func writesBack(w *model.World, r *model.Resource) bool {
	d, _ := w.Definitions.Get(r.Definition)
	return slices.ContainsFunc(r.Volumes, func(v model.Volume) bool {
		vd, _ := d.Volume(v.Number)
		s := newScope(w, d, vd, r, &v)
		return strings.EqualFold(s.get("Cache/OpMode"), "writeback")
	})
}

// CheckCachePools returns an error if the caches of a new volume of r have no storage pool.
func CheckCachePools(w *model.World, d *model.Definition, vd model.VolumeDefinition, r *model.Resource) error {
	if !slices.ContainsFunc(r.Stack, isCache) {
		return nil
	}
	return PrepareVolume(w, d, vd, r, &model.Volume{Number: vd.Number})
}
