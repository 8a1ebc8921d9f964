package repair

import (
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Flow is the flow of the doctor's orders, for the list of all.
func Flow() workflow.Flow {
	return workflow.Flow{Name: "carry out orders to heal", Advance: advance, Waits: waits}
}

// advance gives the orders to discard data, once the data is kept in snapshots, and takes back the
// orders to join nodes again once they are joined. Only a report on the instruction with the
// order counts: an earlier one may still say that they are connected.
func advance(tx *model.Tx, d *model.Definition) {
	for _, r := range replica.Replicas(tx.World, d.Name) {
		if r.DRBD != nil && r.DRBD.Yield != nil {
			advanceYield(tx, r)
		}
	}
	for _, r := range replica.Replicas(tx.World, d.Name) {
		if r.DRBD == nil || r.DRBD.RejoinOrdered == nil && len(r.DRBD.Retract) == 0 {
			continue
		}
		if st, ok := replica.Reported(tx.World, r); ok {
			settle(tx, r, st)
		}
	}
}

func waits(w *model.World, d *model.Definition) []workflow.Wait {
	var out []workflow.Wait
	for _, p := range Yields(w, d.Name) {
		out = append(out, workflow.Wait{Node: p.Node, Missing: "its data is given up for that of " + describe.NodeNames(p.Survivors) + " once snapshot '" + p.Snapshot + "' keeps it",
			Why: strings.TrimSuffix(p.WaitingFor, "."), Fix: p.Correction})
	}
	return out
}
