package doctor

import (
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// workflow returns the workflow that carries out the doctor's repair requests, for registration in package
// all.
func workflow() operation.Workflow {
	return operation.Workflow{Name: "carry out repair requests", Advance: advance, Waits: waits}
}

// advance issues the discard requests once the data has been saved in snapshots, and clears the reconnect
// requests once the nodes are connected. Only a report on the instruction that contains the request counts,
// because an earlier report may still show the nodes as connected.
func advance(tx *model.Tx, d *model.Definition) {
	for _, r := range replica.Replicas(tx.World, d.Name) {
		if r.DRBD != nil && r.DRBD.PendingDiscard != nil {
			advancePendingDiscard(tx, r)
		}
	}
	for _, r := range replica.Replicas(tx.World, d.Name) {
		if r.DRBD == nil || (r.DRBD.RepairRequested == nil && len(r.DRBD.RetractDiscard) == 0) {
			continue
		}
		if st, ok := replica.CurrentStatus(tx.World, r); ok {
			clearCompletedRequests(tx, r, st)
		}
	}
}

func waits(w *model.World, d *model.Definition) []operation.Wait {
	var out []operation.Wait
	for _, p := range PendingDiscards(w, d.Name) {
		out = append(out, operation.Wait{
			Node: p.Node,
			Missing: "its data will be discarded in favor of " + describe.NodeNames(p.Survivors) +
				" once snapshot '" + p.Snapshot + "' has saved it",
			Reason:     strings.TrimSuffix(p.WaitingFor, "."),
			Correction: p.Correction,
		})
	}
	return out
}
