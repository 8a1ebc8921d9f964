// Package handover is the workflow that transfers the volumes in a shared pool from their owner to a standby
// replica. It runs when the standby is activated, and when the owner is deleted or lost.
//
// Invariant: no satellite is instructed to destroy volumes that a standby replica still has.
package handover

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/sharedpool"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Workflow returns the workflow for registration in package all.
func Workflow() workflow.Workflow {
	return workflow.Workflow{Name: "hand over shared volumes", Advance: advance, DependsOnOnline: true, Waits: waits}
}

func waits(w *model.World, d *model.Definition) (out []workflow.Wait) {
	for r := range w.Resources.Under(d.Name) {
		if owner := sharedpool.Owner(w, d.Name, r.Standby); owner != nil && !r.Inactive && r.Deleting == nil {
			st, ok := replica.CurrentStatus(w, owner)
			out = append(out, workflow.Wait{
				Node:       r.Node,
				Missing:    "the shared volumes",
				Reason:     describe.NodeName(owner.Node) + " has not deactivated them yet",
				Correction: "Stop using the volumes on that node.",
				Soon:       !ok || st.Problem == nil,
			})
		}
	}
	return out
}

func advance(tx *model.Tx, d *model.Definition) {
	for _, r := range slices.Collect(tx.Resources.Under(d.Name)) {
		if r.Standby != "" && r.Deleting == nil && promoteStandby(tx, r) {
			return // the next round handles the other replicas
		}
	}
}

// promoteStandby makes a standby replica the owner if that is due, and reports whether it did.
func promoteStandby(tx *model.Tx, r *model.Resource) bool {
	owner, previousOwner := sharedpool.Owner(tx.World, r.Definition, r.Standby), sharedpool.Owner(tx.Base(),
		r.Definition, r.Standby)
	switch {
	case owner != nil && owner.Deleting == nil:
		if r.Inactive || !hasReleased(tx.World, owner) {
			return false
		}
		swapOwnership(tx, owner, r)
	case previousOwner != nil && previousOwner.Deleting == nil:
		// This same transaction deletes the owner, so no satellite knows about the deletion yet.
		swapOwnership(tx, previousOwner, r)
	case owner == nil:
		// The volumes were destroyed before the deletion of the standby was canceled.
		next := *r
		next.Standby = ""
		tx.PutResource(&next)
	default:
		return false
	}
	return true
}

// hasReleased reports whether an owner has deactivated its volumes. For an offline node, lvmlockd decides.
func hasReleased(w *model.World, owner *model.Resource) bool {
	st, ok := replica.CurrentStatus(w, owner)
	confirmed := ok && st.Progress == model.ProgressReady
	return owner.Inactive && (!w.Online(owner.Node) || confirmed)
}

// swapOwnership exchanges the volume identities and grants of the owner and a standby replica.
func swapOwnership(tx *model.Tx, owner, standby *model.Resource) {
	newOwner := withIdentities(standby, owner)
	newOwner.Standby = ""
	tx.PutResource(newOwner)
	if current, ok := tx.Resources.Get(owner.Definition, owner.Node); ok {
		former := withIdentities(current, standby)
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
