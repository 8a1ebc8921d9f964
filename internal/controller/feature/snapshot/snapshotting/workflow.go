package snapshotting

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Workflow returns the workflow in which nodes take and remove their parts of snapshots, for registration in
// package all.
func Workflow() operation.Workflow {
	return operation.Workflow{Name: "record snapshots", Advance: advance, Waits: waits, Kinds: []operation.Kind{kind()}}
}

func advance(tx *model.Tx, d *model.Definition) {
	for _, s := range slices.Collect(tx.Snapshots.Under(d.Name)) {
		recordReports(tx, s)
	}
}

// waits describes the snapshots that have not been taken or removed yet, and those whose storage is missing.
func waits(w *model.World, d *model.Definition) []operation.Wait {
	var out []operation.Wait
	for s := range w.Snapshots.Under(d.Name) {
		for _, n := range s.Nodes {
			lost := w.SnapshotLost(s, n)
			if n.Created != nil && n.Deleting == nil && !lost {
				continue
			}
			wait := operation.Wait{
				Node:    n.Node,
				Object:  describe.SnapshotName(d.Name, s.Name) + " on node '" + n.Node + "'",
				Desired: "to be taken",
				Missing: "the snapshot",
			}
			if n.Deleting != nil {
				wait.Desired, wait.Missing = "to be removed", "the completion of its deletion"
			}
			if lost {
				wait.Desired, wait.Missing = "to be kept", "its storage"
			}
			wait.Reason, wait.Correction = WaitReason(w, s, n)
			out = append(out, wait)
		}
	}
	return out
}
