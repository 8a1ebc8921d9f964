package snapshotting

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Flow is the flow by which nodes take and remove their parts of snapshots, for the list of all.
func Flow() workflow.Flow {
	return workflow.Flow{Name: "record snapshots", Advance: advance, Waits: waits}
}

func advance(tx *model.Tx, d *model.Definition) {
	for _, s := range slices.Collect(tx.Snapshots.Under(d.Name)) {
		note(tx, s)
	}
}

// waits says what snapshots wait for that are not made, or not gone, yet, and which have vanished.
func waits(w *model.World, d *model.Definition) []workflow.Wait {
	var out []workflow.Wait
	for s := range w.Snapshots.Under(d.Name) {
		for _, n := range s.Nodes {
			lost := w.SnapshotLost(s, n)
			if n.Created != nil && n.Deleting == nil && !lost {
				continue
			}
			wait := workflow.Wait{Node: n.Node, Object: describe.SnapshotName(d.Name, s.Name) + " on node '" + n.Node + "'", Wanted: "to be taken", Missing: "the snapshot"}
			if n.Deleting != nil {
				wait.Wanted, wait.Missing = "to be removed", "the end of its deletion"
			}
			if lost {
				wait.Wanted, wait.Missing = "to be kept", "its storage"
			}
			wait.Why, wait.Fix = Waits(w, s, n)
			out = append(out, wait)
		}
	}
	return out
}
