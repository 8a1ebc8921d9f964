package adopt

import (
	"github.com/holdfast-storage/holdfast/internal/controller/domain/sharedpool"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// storageFindings tells of a replica whose shared storage Holdfast could not keep safe.
func storageFindings(w *model.World, object string, r *model.Resource) []Finding {
	if other := sharedpool.Sibling(w, r); other != nil {
		// Both replicas would claim the volumes, and deleting either would destroy them.
		return []Finding{{Object: object, Why: "it shares its volumes with node '" + other.Node + "'",
			Do: "Delete the inactive replica first, and add it again afterwards.", Blocks: true}}
	}
	for _, v := range r.Volumes {
		if p, ok := w.Pools.Get(r.Node, v.Pool); ok && sharedpool.CheckPool(w, p) != nil {
			return []Finding{{Object: object, Why: "its storage pool is shared without external locking",
				Do: "Move its data to a pool that lvmlockd guards first.", Blocks: true}}
		}
	}
	return nil
}
