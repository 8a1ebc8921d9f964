package restoring

import (
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Flow is the flow, for the list of all. It ends with the first report of the volumes, which the
// rule about new replicas notes.
func Flow() workflow.Flow {
	return workflow.Flow{Name: "restore snapshots", Waits: waits}
}

func waits(w *model.World, d *model.Definition) []workflow.Wait {
	var out []workflow.Wait
	for _, r := range replica.Replicas(w, d.Name) {
		for _, v := range r.Volumes {
			if v.From != nil && r.Deleting == nil {
				out = append(out, workflow.Wait{Node: r.Node, Missing: "the data of snapshot '" + v.From.Snapshot + "' of '" + v.From.Definition + "'",
					Why: "the node makes the volume from it; the snapshot stays until then"})
				break
			}
		}
	}
	return out
}
