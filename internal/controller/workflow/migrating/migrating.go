// Package migrating is the flow by which the data of a replica moves to another node: a new replica
// syncs from all copies, and the source is removed once the new copy is up to date and nobody uses
// the source. A node that is evacuated is emptied that way.
package migrating

import (
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Flow is the flow, for the list of all.
func Flow() workflow.Flow {
	return workflow.Flow{Name: "finish migrations", Advance: advance, Online: true, Waits: waits}
}

func waits(w *model.World, d *model.Definition) []workflow.Wait {
	var out []workflow.Wait
	rs := replica.Replicas(w, d.Name)
	for _, r := range rs {
		if r.Deleting != nil {
			continue
		}
		if from := r.Props[replica.KeyMigrateFrom]; from != "" {
			wait := toHere(w, r, from)
			wait.Node = r.Node
			out = append(out, wait)
		} else if n, ok := w.Nodes.Get(r.Node); ok && (n.Evacuating || n.Deleting != nil) && replica.MigratesTo(rs, r.Node) == nil {
			out = append(out, offNode(n))
		}
	}
	return out
}

// offNode says what a replica waits for whose node is to be emptied.
func offNode(n *model.Node) workflow.Wait {
	const why, fix = ", and no place was found or the replica is in use", "Add a node or storage; it is tried again by itself."
	wait := workflow.Wait{Node: n.Name, Missing: "to be moved off node '" + n.Name + "'", Why: "the node is being deleted" + why, Fix: fix}
	if n.Deleting == nil {
		wait.Why, wait.Fix = "the node is being evacuated"+why, fix+" 'node restore "+n.Name+"' ends the evacuation."
	}
	return wait
}

// toHere says what a migration to a replica waits for.
func toHere(w *model.World, r *model.Resource, from string) workflow.Wait {
	source, ok := w.Resources.Get(r.Definition, from)
	stays := "the replica on node '" + from + "' still stays"
	switch {
	case !ok || !replica.UpToDate(w, r):
	case replica.InUse(w, source):
		return workflow.Wait{Missing: stays, Why: "it is in use", Fix: "Use the resource on another node."}
	case replica.OtherUpToDate(w, r.Definition, from) == nil:
		return workflow.Wait{Missing: stays, Why: "no other replica that it was last connected with is up to date, so it may have the newest data",
			Fix: "Bring its node and those of the others together; 'node lost " + from + "' gives that data up."}
	}
	return workflow.Wait{Missing: "data moves here from node '" + from + "'", Why: "the replica there is removed once this one is up to date"}
}

// advance removes the source of a migration once its target has all data
// and nobody uses the source.
func advance(tx *model.Tx, d *model.Definition) {
	if d.Deleting != nil {
		return
	}
	for _, r := range replica.Replicas(tx.World, d.Name) {
		if r.Props[replica.KeyMigrateFrom] != "" && r.Deleting == nil {
			advanceReplica(tx, d, r)
		}
	}
}

func advanceReplica(tx *model.Tx, d *model.Definition, r *model.Resource) {
	from := r.Props[replica.KeyMigrateFrom]
	source, ok := tx.Resources.Get(d.Name, from)
	switch {
	case !ok || source.Deleting != nil || !replica.HasDisk(source):
		// There is nothing to migrate from any more.
		replica.SetProp(tx, r, replica.KeyMigrateFrom, "")
	case !replica.HasDisk(r) || r.Toggle != model.ToggleNone || len(r.Volumes) > 0 && !replica.UpToDate(tx.World, r):
		// It is still being filled.
	case replica.InUse(tx.World, source) || !replica.OtherHolds(tx.World, source):
		// Its turn comes when it is let go.
	default:
		replica.Delete(tx, source)
		replica.SetProp(tx, r, replica.KeyMigrateFrom, "")
	}
}
