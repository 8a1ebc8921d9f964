package rollback

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Workflow returns the workflow for registration in package all.
func Workflow() operation.Workflow {
	return operation.Workflow{Name: "finish rollbacks", Advance: advance, Waits: waits, Kinds: []operation.Kind{kind()},
		DependsOnOnline: true}
}

func waits(w *model.World, d *model.Definition) []operation.Wait {
	if d.Rollback == nil {
		return nil
	}
	wait := operation.Wait{
		Object:  describe.DefinitionName(d.Name),
		Desired: "the data of snapshot '" + d.Rollback.Snapshot + "'",
	}
	switch blocked := BlockedReason(w, d); {
	case blocked != "":
		wait.Missing, wait.Reason = "the new replicas", blocked
		wait.Correction = Correction(w, d)
	case d.Rollback.Stopping:
		wait.Missing = "the removal of the devices"
		wait.Reason, wait.Correction = describeStop(w, d)
	case d.Deleting != nil:
		wait.Missing = "the deletion of the old replicas"
		wait.Reason = "they are removed first; snapshot '" + d.Rollback.SafetySnapshot + "' preserves their data"
		if nodes := onlineNodes(w, d); len(nodes) > 0 {
			wait.Reason = "they are removed first, currently on " + describe.NodeNames(nodes) + "; snapshot '" +
				d.Rollback.SafetySnapshot + "' preserves their data"
		}
	case d.Rollback.SafetySnapshot != "":
		wait.Missing, wait.Reason = "the new replicas", "they are being created from the snapshot and synced"
	default:
		wait.Missing, wait.Reason = "the replicas on "+describe.NodeNames(awaitedNodes(d)),
			"they are recreated when the nodes are back online"
		wait.Correction = "Start the satellites on those nodes, or use 'node lost' for nodes that are permanently lost."
	}
	return []operation.Wait{wait}
}

// onlineNodes returns the online nodes that have yet to remove their old replicas.
func onlineNodes(w *model.World, d *model.Definition) []string {
	var out []string
	for r := range w.Resources.Under(d.Name) {
		if w.Online(r.Node) && !slices.Contains(d.Rollback.RestoredUUIDs, r.UUID) {
			out = append(out, r.Node)
		}
	}
	return out
}

// describeStop names the nodes that hold up a rollback before it has deleted anything.
func describeStop(w *model.World, d *model.Definition) (reason, correction string) {
	reason = "no data is destroyed while an application could still open it"
	if nodes := replica.CheckStop(w, w.Resources.AppendUnder(nil, d.Name)).WaitsFor; len(nodes) > 0 {
		reason += " on " + describe.NodeNames(nodes)
	}
	return reason, "Fix any problem that 'resource list -r " + d.Name + "' shows, or cancel the rollback."
}
