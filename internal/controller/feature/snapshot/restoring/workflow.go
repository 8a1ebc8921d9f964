package restoring

import (
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Workflow returns the workflow for registration in package all. It advances only block copies. A restore
// ends with the first report of the volumes, which the rule that records creation handles.
func Workflow() operation.Workflow {
	return operation.Workflow{Name: "restore snapshots", Advance: advance, Waits: waits,
		Kinds: []operation.Kind{kind()}}
}

func advance(tx *model.Tx, d *model.Definition) {
	warnLostReplicas(tx, d)
	finishCopies(tx, d)
	updateReaders(tx, d.Name)
}

func waits(w *model.World, d *model.Definition) []operation.Wait {
	var out []operation.Wait
	for _, r := range replica.Replicas(w, d.Name) {
		for _, v := range r.Volumes {
			if v.From != nil && r.Deleting == nil {
				out = append(out, operation.Wait{
					Node:    r.Node,
					Missing: "the data of snapshot '" + v.From.Snapshot + "' of '" + v.From.Definition + "'",
					Reason:  Activity(w, d.Name),
				})
				break
			}
		}
	}
	return out
}
