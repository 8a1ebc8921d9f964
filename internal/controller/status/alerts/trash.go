package alerts

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/trash"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// checkTrashed raises an alert if the last disk of a resource is in the trash, and reports whether it did.
func (f *collector) checkTrashed(d *model.Definition) bool {
	if d.DataLost == nil || d.Truncated || d.Deleting != nil {
		return false
	}
	if trash.Of(f.w, d) == nil {
		return false
	}
	f.add("trashed", d.Name, func() v1.Alert {
		return v1.Alert{Kind: v1.AlertRedundancy, Severity: v1.AlertCritical,
			Message: "No node has a diskful replica.", Cause: "the last replica was deleted, and is in the trash",
			Correction: "Restore it before it is purged, or delete the resource definition.",
			Command:    "holdfast trash list"}
	})
	return true
}

// checkTrash reports the disks that their nodes cannot purge, and whose space is therefore not free.
func (f *collector) checkTrash() {
	for e := range f.w.Trash.All {
		for k := range e.AllDisks {
			for pool, problem := range k.Problems {
				p, exists := f.w.Pools.Get(k.Node, pool)
				if problem == "" || !exists {
					continue
				}
				f.add("trash "+model.Key(p.Node, p.Name), "", func() v1.Alert {
					return v1.Alert{Kind: v1.AlertPool, Severity: v1.AlertWarning, Node: p.Node, StoragePool: p.Name,
						Message:    "The trash in storage pool " + p.Name + " on " + p.Node + " cannot be purged.",
						Cause:      "deleted resource '" + e.Definition.Name + "': " + problem,
						Correction: "Fix the cause on the node. The satellite retries automatically."}
				})
			}
		}
	}
}
