package restoring

import (
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Workflow returns the workflow for registration in package all. It advances only block copies. A restore
// ends with the first report of the volumes, which the rule that records creation handles.
func Workflow() workflow.Workflow {
	return workflow.Workflow{Name: "restore snapshots", Advance: advance, Waits: waits,
		Kinds: []workflow.Kind{kind()}}
}

func advance(tx *model.Tx, d *model.Definition) {
	warnLostReplicas(tx, d)
	finishCopies(tx, d)
	updateReaders(tx, d.Name)
}

func waits(w *model.World, d *model.Definition) []workflow.Wait {
	var out []workflow.Wait
	for _, r := range replica.Replicas(w, d.Name) {
		for _, v := range r.Volumes {
			if v.From != nil && r.Deleting == nil {
				out = append(out, workflow.Wait{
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
