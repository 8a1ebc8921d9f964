package adopt

import (
	"github.com/holdfast-storage/holdfast/internal/controller/core/sharedpool"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// storageFindings reports a replica on shared storage that Holdfast cannot manage safely.
func storageFindings(w *model.World, object string, r *model.Resource) []Finding {
	if other := sharedpool.AnySibling(w, r); other != nil {
		// Both replicas would claim the volumes, and deleting either would destroy them.
		return []Finding{{Object: object, Reason: "it shares its volumes with node '" + other.Node + "'",
			Remedy: "Delete the inactive replica first, and add it again afterwards.", Blocking: true}}
	}
	for _, v := range r.Volumes {
		if p, ok := w.Pools.Get(r.Node, v.Pool); ok && sharedpool.CheckPool(w, p) != nil {
			return []Finding{{Object: object, Reason: "its storage pool is shared without external locking",
				Remedy: "Move its data to a pool that is protected by lvmlockd first.", Blocking: true}}
		}
	}
	return nil
}
