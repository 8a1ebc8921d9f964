package lifecycle

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/core/sharedpool"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Handover returns the workflow that transfers the volumes in a shared pool from their owner to the
// replica on another node, the successor. It runs when that replica is activated, and when the owner is
// deleted or lost. Package sharedpool explains ownership.
//
// Invariant: no satellite is instructed to destroy volumes that another replica still shares.
func Handover() operation.Workflow {
	return operation.Workflow{Name: "hand over shared volumes", Advance: advanceHandover, DependsOnOnline: true,
		Waits: handoverWaits}
}

func handoverWaits(w *model.World, d *model.Definition) (out []operation.Wait) {
	for r := range w.Resources.Under(d.Name) {
		owner := sharedpool.Owner(w, d.Name, r.BorrowedSharedSpace)
		if owner != nil && !r.Inactive && r.Deleting == nil {
			st, ok := replica.CurrentStatus(w, owner)
			out = append(out, operation.Wait{
				Node:       r.Node,
				Missing:    "the shared volumes",
				Reason:     describe.NodeName(owner.Node) + " has not deactivated them yet",
				Correction: "Stop using the volumes on that node.",
				EndsSoon:   !ok || st.Problem == nil,
			})
		}
	}
	return out
}

func advanceHandover(tx *model.Tx, d *model.Definition) {
	for _, r := range slices.Collect(tx.Resources.Under(d.Name)) {
		if r.BorrowedSharedSpace != "" && r.Deleting == nil && takeOwnershipIfDue(tx, r) {
			return // the next round handles the other replicas
		}
	}
}

// takeOwnershipIfDue makes r, which does not own its shared volumes, the owner if that is due, and reports
// whether it did.
func takeOwnershipIfDue(tx *model.Tx, r *model.Resource) bool {
	owner := sharedpool.Owner(tx.World, r.Definition, r.BorrowedSharedSpace)
	previousOwner := sharedpool.Owner(tx.Base(), r.Definition, r.BorrowedSharedSpace)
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
		// The owner destroyed the volumes before the deletion of r was canceled, so r starts with its own.
		next := *r
		next.BorrowedSharedSpace = ""
		tx.PutResource(&next)
	default:
		return false
	}
	return true
}

// hasReleased reports whether an owner has deactivated its volumes. An offline owner counts as having done
// so, because lvmlockd prevents the activation on another node as long as it has not.
func hasReleased(w *model.World, owner *model.Resource) bool {
	st, ok := replica.CurrentStatus(w, owner)
	confirmed := ok && st.Progress == model.ProgressReady
	return owner.Inactive && (!w.Online(owner.Node) || confirmed)
}

// swapOwnership exchanges the volume UUIDs and grants of the owner and its successor.
func swapOwnership(tx *model.Tx, owner, successor *model.Resource) {
	newOwner := withIdentities(successor, owner)
	newOwner.BorrowedSharedSpace = ""
	tx.PutResource(newOwner)
	if current, ok := tx.Resources.Get(owner.Definition, owner.Node); ok {
		former := withIdentities(current, successor)
		former.BorrowedSharedSpace, former.Inactive = successor.BorrowedSharedSpace, true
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
