// Package cloning is the workflow that clones a resource. It takes a snapshot of the source, creates the
// clone's replicas from the snapshot, and deletes the snapshot once all volumes exist.
package cloning

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/restoring"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Workflow returns the workflow for registration in package all.
func Workflow() operation.Workflow {
	return operation.Workflow{Name: "finish clones", Advance: advance, Waits: waits, Kinds: []operation.Kind{kind()}}
}

func waits(_ *model.World, d *model.Definition) []operation.Wait {
	if d.Clone == nil || d.Clone.Snapshot == "" || d.Deleting != nil {
		return nil
	}
	wait := operation.Wait{
		Object:  describe.DefinitionName(d.Name),
		Desired: "a clone of '" + d.Clone.Source + "'",
		Missing: "the snapshot of '" + d.Clone.Source + "'",
		Reason:  "I/O on the source is suspended while the snapshot is taken on all nodes at the same time",
	}
	if d.Clone.Copying {
		wait.Missing = "the data"
		wait.Reason = "the nodes are creating the volumes from snapshot '" + d.Clone.Snapshot + "' of '" +
			d.Clone.Source + "'"
	}
	return []operation.Wait{wait}
}

// advance completes a clone. Its snapshot is no longer needed once all of its volumes exist or the clone is
// being deleted.
func advance(tx *model.Tx, d *model.Definition) {
	if d.Clone == nil || !d.Clone.Copying {
		return
	}
	hasData := false
	for r := range tx.Resources.Under(d.Name) {
		if r.Deleting != nil || d.Deleting != nil {
			continue
		}
		if slices.ContainsFunc(r.Volumes, func(v model.Volume) bool { return v.From != nil }) {
			return
		}
		hasData = hasData || restoring.HasData(r)
	}
	if restoring.AwaitsConnections(tx.World, d.Name) {
		return
	}
	next, clone := *d, *d.Clone
	if s, ok := tx.Snapshots.Get(clone.Source, clone.Snapshot); ok {
		snapshotting.Abort(tx, s)
	}
	clone.Snapshot, clone.Copying = "", false
	clone.Failed = !hasData
	next.Clone = &clone
	tx.PutDefinition(&next)
	var err error
	if d.Deleting != nil {
		operation.Update(tx, clone.Operation, func(op *model.Operation) { op.Canceled = true })
	} else if clone.Failed {
		err = notClonedError(d.Name, "its replicas were deleted or lost before they had their data")
	}
	operation.End(tx, clone.Operation, err)
	if clone.Failed && clone.BlockCopy && d.Deleting == nil {
		deleteClone(tx, &next) // it has never been usable
	}
}

// IsRunning reports whether the operation that creates a clone has yet to end, which it does when all replicas exist.
func IsRunning(w *model.World, d *model.Definition) bool {
	op, ok := w.Operations.Get(d.Clone.Operation)
	// A canceled operation, or one that was lost with the database, has not completed the clone.
	return (ok && op.Running()) || d.Clone.Snapshot != ""
}
