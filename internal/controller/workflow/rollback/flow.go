package rollback

import (
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Flow is the flow, for the list of all.
func Flow() workflow.Flow {
	return workflow.Flow{Name: "finish rollbacks", Advance: advance, Waits: waits}
}

func waits(w *model.World, d *model.Definition) []workflow.Wait {
	if d.Rollback == nil {
		return nil
	}
	wait := workflow.Wait{Object: describe.DefinitionName(d.Name), Wanted: "the data of snapshot '" + d.Rollback.Snapshot + "'"}
	switch blocked := Blocked(w, d); {
	case blocked != "":
		wait.Missing, wait.Why = "the new replicas", blocked
		wait.Fix = "Fix the cause; the rollback then continues automatically."
	case d.Deleting != nil:
		wait.Missing, wait.Why = "the end of the former replicas", "they are removed first; snapshot '"+d.Rollback.Safety+"' keeps their data"
		if on := online(w, d); len(on) > 0 {
			wait.Why = "they are removed first, on " + describe.NodeNames(on) + " now; snapshot '" + d.Rollback.Safety + "' keeps their data"
		}
	case d.Rollback.Safety != "":
		wait.Missing, wait.Why = "the new replicas", "they are made from the snapshot, and sync"
	default:
		var away []string
		for _, r := range d.Rollback.Lacking {
			away = append(away, r.Node)
		}
		wait.Missing, wait.Why = "the replicas on "+describe.NodeNames(away), "they are made anew when the nodes are back"
		wait.Fix = "Start the satellites there; use 'node lost' for nodes that will never come back."
	}
	return []workflow.Wait{wait}
}

// online lists the nodes that have yet to remove their former replicas, and can.
func online(w *model.World, d *model.Definition) []string {
	var out []string
	for r := range w.Resources.Under(d.Name) {
		if w.Online(r.Node) {
			out = append(out, r.Node)
		}
	}
	return out
}
