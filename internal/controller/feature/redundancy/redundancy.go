// Package redundancy is the workflow that moves a replica to another node. A new replica syncs from its peers,
// and the source is deleted once the new replica is UpToDate and the source is not in use. Evacuation uses it
// to empty a node.
//
// Draining, rebalancing and rebuilding are operations that consist of many such migrations. They store a
// model.MovePlan for each resource, and Schedule executes the plans within common limits. A source that is in use
// then becomes diskless instead of delaying the move.
//
// Invariant: a working disk is removed only while its replacement and all other working disks are UpToDate. A move
// has no replacement only if the user has allowed that.
package redundancy

import (
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Workflow returns the workflow for registration in package all.
func Workflow() workflow.Workflow {
	return workflow.Workflow{Name: "finish migrations", Advance: advance, DependsOnOnline: true, Waits: waits,
		Kinds: kinds()}
}

func waits(w *model.World, d *model.Definition) []workflow.Wait {
	var out []workflow.Wait
	if d.Moves != nil {
		out = append(out, planWait(d))
	}
	rs := replica.Replicas(w, d.Name)
	for _, r := range rs {
		if r.Deleting != nil || d.RunningMove().To.Node == r.Node {
			continue
		}
		if from := r.Props[replica.KeyMigrateFrom]; from != "" {
			wait := migrationWait(w, r, from)
			wait.Node = r.Node
			out = append(out, wait)
			continue
		}
		n, ok := w.Nodes.Get(r.Node)
		vacating := ok && (n.Evacuating || n.Deleting != nil)
		if vacating && replica.MigrationTarget(rs, r.Node) == nil {
			out = append(out, evacuationWait(n))
		}
	}
	return out
}

// evacuationWait describes what a replica on an evacuating or deleted node is waiting for.
func evacuationWait(n *model.Node) workflow.Wait {
	const reason, fix = ", but the replica is waiting for other resyncs, is in use, or fits on no other node",
		"If no resync is running, add a node or storage; the migration is retried automatically."
	wait := workflow.Wait{
		Node:       n.Name,
		Missing:    "to be moved off node '" + n.Name + "'",
		Reason:     "the node is being deleted" + reason,
		Correction: fix,
	}
	if n.Deleting == nil {
		wait.Reason = "the node is being evacuated" + reason
		wait.Correction = fix + " 'node restore " + n.Name + "' cancels the evacuation."
	}
	return wait
}

// migrationWait describes what a migration to r is waiting for.
func migrationWait(w *model.World, r *model.Resource, from string) workflow.Wait {
	source, ok := w.Resources.Get(r.Definition, from)
	sourceRemains := "the replica on node '" + from + "' has not been removed yet"
	switch blocker, fix := replica.RemovalBlocker(w, r.Definition, from); {
	case !ok || !replica.IsUpToDate(w, r):
	case blocker != "":
		return workflow.Wait{Missing: sourceRemains, Reason: blocker, Correction: fix}
	case replica.IsInUse(w, source):
		return workflow.Wait{
			Missing:    sourceRemains,
			Reason:     "it is in use",
			Correction: "Use the resource on another node.",
		}
	case replica.OtherUpToDate(w, r.Definition, from) == nil:
		return workflow.Wait{
			Missing: sourceRemains,
			Reason: "none of the replicas that it was last connected to is UpToDate, " +
				"so it may have the latest data",
			Correction: "Reconnect its node to the other nodes. 'node lost " + from + "' discards that data.",
		}
	}
	return workflow.Wait{
		Missing: "data is being migrated here from node '" + from + "'",
		Reason:  "the source replica is removed once this replica is UpToDate",
	}
}

// advance deletes the source of a migration once the target has all the data and the source is not in use.
func advance(tx *model.Tx, d *model.Definition) {
	if d.Deleting != nil {
		return
	}
	for _, r := range replica.Replicas(tx.World, d.Name) {
		if r.Props[replica.KeyMigrateFrom] != "" && r.Deleting == nil && d.RunningMove().To.Node != r.Node {
			advanceReplica(tx, d, r)
		}
	}
}

func advanceReplica(tx *model.Tx, d *model.Definition, r *model.Resource) {
	from := r.Props[replica.KeyMigrateFrom]
	source, ok := tx.Resources.Get(d.Name, from)
	syncing := len(r.Volumes) > 0 && !replica.IsUpToDate(tx.World, r)
	switch blocker, _ := replica.RemovalBlocker(tx.World, d.Name, from); {
	case !ok || source.Deleting != nil || !replica.HasActiveDisk(source):
		// There is no source to migrate from anymore.
		replica.SetProp(tx, r, replica.KeyMigrateFrom, "")
	case !replica.HasActiveDisk(r) || r.Toggle != model.ToggleNone || syncing:
		// The target is still syncing.
	case replica.IsInUse(tx.World, source) || !replica.HasDataElsewhere(tx.World, source) || blocker != "":
		// The source is deleted once it is unused and another replica has its data.
	default:
		replica.Delete(tx, source)
		replica.SetProp(tx, r, replica.KeyMigrateFrom, "")
	}
}
