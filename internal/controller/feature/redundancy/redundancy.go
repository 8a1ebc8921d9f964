package redundancy

import (
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func workflow() operation.Workflow {
	return operation.Workflow{Name: "finish migrations", Advance: advance, DependsOnOnline: true, Waits: waits,
		Kinds: kinds()}
}

func waits(w *model.World, d *model.Definition) []operation.Wait {
	var out []operation.Wait
	if d.Moves != nil {
		out = append(out, planWait(d))
	}
	rs := replica.Replicas(w, d.Name)
	for _, r := range rs {
		if r.Deleting != nil || isRemovedByPlan(d, r) {
			continue
		}
		if from := r.Props[replica.KeyMigrateFrom]; from != "" {
			wait := migrationWait(w, d, r, from)
			wait.Node = r.Node
			out = append(out, wait)
			continue
		}
		n, ok := w.Nodes.Get(r.Node)
		vacating := ok && (n.Evacuating || n.Deleting != nil)
		if vacating && replica.MigrationTarget(rs, r.Node) == nil {
			out = append(out, evacuationWait(d, n))
		}
	}
	return out
}

// evacuationWait describes what a replica on an evacuating or deleted node is waiting for.
func evacuationWait(d *model.Definition, n *model.Node) operation.Wait {
	reason, fix := ", but the replica is waiting for other resyncs", willRetry
	if u := d.UnmetNeed; u != nil && u.Node == n.Name {
		reason, fix = ", but "+u.Cause, strings.TrimSpace(u.Correction+" "+willRetry)
	}
	wait := operation.Wait{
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
func migrationWait(w *model.World, d *model.Definition, r *model.Resource, from string) operation.Wait {
	if _, exists := w.Resources.Get(d.Name, from); exists && isComplete(w, r) {
		if b := admitRemoval(w, migrationTo(d, r)); b != nil {
			return operation.Wait{Missing: "the replica on node '" + from + "' has not been removed yet",
				Reason: b.Cause, Correction: b.Correction}
		}
	}
	return operation.Wait{
		Missing: "data is being migrated here from node '" + from + "'",
		Reason:  "the source replica is removed once this replica is UpToDate",
	}
}

func migrationTo(d *model.Definition, target *model.Resource) change {
	return change{d: d, Move: model.Move{From: model.Location{Node: target.Props[replica.KeyMigrateFrom]},
		To: model.Location{Node: target.Node}, ByPolicy: true}}
}

// isRemovedByPlan reports whether the running move removes the disk that target replaces.
func isRemovedByPlan(d *model.Definition, target *model.Resource) bool {
	m := d.RunningMove()
	return m.To.Node == target.Node && !m.ByPolicy
}

// advance deletes the replicas that the property MigrateFrom of a complete disk names.
func advance(tx *model.Tx, d *model.Definition) {
	if d.Deleting != nil {
		return
	}
	forgetUnmet(tx, d)
	for _, r := range replica.Replicas(tx.World, d.Name) {
		from := r.Props[replica.KeyMigrateFrom]
		if from == "" || r.Deleting != nil || isRemovedByPlan(d, r) {
			continue
		}
		if source, ok := tx.Resources.Get(d.Name, from); !ok || !replica.HasActiveDisk(source) {
			replica.SetProp(tx, r, replica.KeyMigrateFrom, "")
		} else if isComplete(tx.World, r) && deleteSource(tx, migrationTo(d, r)) == nil {
			return // the rules run again, with the remaining replicas
		}
	}
}
