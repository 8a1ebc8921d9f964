// Package handover is the flow by which the volumes in a shared pool go from their owner to a standby
// replica: when the standby is activated, and when the owner is deleted or lost.
//
// Invariant: no satellite is told to destroy volumes that a standby replica still has.
package handover

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/sharedpool"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Flow is the flow, for the list of all.
func Flow() workflow.Flow {
	return workflow.Flow{Name: "hand shared volumes over", Advance: advance, Online: true, Waits: waits}
}

func waits(w *model.World, d *model.Definition) (out []workflow.Wait) {
	for r := range w.Resources.Under(d.Name) {
		if owner := sharedpool.Owner(w, d.Name, r.Standby); owner != nil && !r.Inactive && r.Deleting == nil {
			st, ok := replica.Reported(w, owner)
			out = append(out, workflow.Wait{Node: r.Node, Missing: "the shared volumes", Why: describe.NodeName(owner.Node) + " has not deactivated them yet",
				Fix: "Stop what uses them there.", Soon: !ok || st.Problem == nil})
		}
	}
	return out
}

func advance(tx *model.Tx, d *model.Definition) {
	for _, r := range slices.Collect(tx.Resources.Under(d.Name)) {
		if r.Standby != "" && r.Deleting == nil && step(tx, r) {
			return // the other replicas are looked at in the next round
		}
	}
}

// step makes a standby replica the owner if that is due, and tells whether it has.
func step(tx *model.Tx, r *model.Resource) bool {
	owner, before := sharedpool.Owner(tx.World, r.Definition, r.Standby), sharedpool.Owner(tx.Base(), r.Definition, r.Standby)
	switch {
	case owner != nil && owner.Deleting == nil:
		if r.Inactive || !released(tx.World, owner) {
			return false
		}
		exchange(tx, owner, r)
	case before != nil && before.Deleting == nil:
		// This very change takes the owner away; no satellite has heard of it.
		exchange(tx, before, r)
	case owner == nil:
		// The volumes were destroyed before the deletion of the standby was taken back.
		next := *r
		next.Standby = ""
		tx.PutResource(&next)
	default:
		return false
	}
	return true
}

// released tells whether an owner has let go. For a node that cannot be asked lvmlockd decides.
func released(w *model.World, owner *model.Resource) bool {
	st, ok := replica.Reported(w, owner)
	return owner.Inactive && (!w.Online(owner.Node) || ok && st.Progress == model.ProgressReady)
}

// exchange gives a standby replica the identities and grants of the owner's volumes, and the other way round.
func exchange(tx *model.Tx, owner, standby *model.Resource) {
	heir := withIdentities(standby, owner)
	heir.Standby = ""
	tx.PutResource(heir)
	if now, ok := tx.Resources.Get(owner.Definition, owner.Node); ok {
		former := withIdentities(now, standby)
		former.Standby, former.Inactive = standby.Standby, true
		tx.PutResource(former)
	}
}

func withIdentities(r, from *model.Resource) *model.Resource {
	next := *r
	next.Volumes = slices.Clone(r.Volumes)
	for i := range next.Volumes {
		v := &next.Volumes[i]
		if o, ok := from.Volume(v.Number); ok {
			v.UUID, v.Created, v.TakeOver, v.Format = o.UUID, o.Created, o.TakeOver, o.Format
		}
	}
	return &next
}
