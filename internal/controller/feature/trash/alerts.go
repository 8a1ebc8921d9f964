package trash

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func alerts() health.Checks {
	return health.Checks{
		Resource: func(f *health.Collector, d *model.Definition, _ health.Health) {
			if checkTrashed(f, d) {
				f.MarkExplained(d)
			}
		},
		Cluster: checkTrash,
	}
}

// checkTrashed raises an alert if the last disk of a resource is in the trash, and reports whether it did.
func checkTrashed(f *health.Collector, d *model.Definition) bool {
	if d.DataLost == nil || d.Truncated || d.Deleting != nil {
		return false
	}
	if Of(f.World, d) == nil {
		return false
	}
	f.Add("trashed", d.Name, func() v1.Alert {
		return v1.Alert{Kind: v1.AlertRedundancy, Severity: v1.AlertCritical,
			Message: "No node has a diskful replica.", Cause: "the last replica was deleted, and is in the trash",
			Correction: "Restore it before it is purged, or delete the resource definition.",
			Command:    "holdfast trash list"}
	})
	return true
}

// checkTrash reports the disks that their nodes cannot purge, and whose space is therefore not free.
func checkTrash(f *health.Collector) {
	for e := range f.World.Trash.All {
		for k := range e.AllDisks {
			for pool, problem := range k.Problems {
				p, exists := f.World.Pools.Get(k.Node, pool)
				if problem == "" || !exists {
					continue
				}
				f.Add("trash "+model.Key(p.Node, p.Name), "", func() v1.Alert {
					return v1.Alert{Kind: v1.AlertPool, Severity: v1.AlertWarning, Node: p.Node, StoragePool: p.Name,
						Message:    "The trash in storage pool " + p.Name + " on " + p.Node + " cannot be purged.",
						Cause:      "deleted resource '" + e.Definition.Name + "': " + problem,
						Correction: "Fix the cause on the node. The satellite retries automatically."}
				})
			}
		}
	}
}
