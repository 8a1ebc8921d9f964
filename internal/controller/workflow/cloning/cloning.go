// Package cloning is the flow by which a resource is copied: a snapshot of the source is taken, the
// clone's replicas are made from it, and the snapshot goes once all volumes are there.
package cloning

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Flow is the flow, for the list of all.
func Flow() workflow.Flow {
	return workflow.Flow{Name: "finish clones", Advance: advance, Waits: waits}
}

func waits(_ *model.World, d *model.Definition) []workflow.Wait {
	if d.Clone == nil || d.Clone.Snapshot == "" || d.Deleting != nil {
		return nil
	}
	wait := workflow.Wait{Object: describe.DefinitionName(d.Name), Wanted: "a copy of '" + d.Clone.Source + "'", Missing: "the snapshot of '" + d.Clone.Source + "'",
		Why: "writes there are held back while it is taken on all nodes at one moment"}
	if d.Clone.Copying {
		wait.Missing, wait.Why = "the data", "the nodes make the volumes from snapshot '"+d.Clone.Snapshot+"' of '"+d.Clone.Source+"'"
	}
	return []workflow.Wait{wait}
}

// advance ends the making of a clone: once all its volumes are there, or it is to go, its
// snapshot is not needed any more.
func advance(tx *model.Tx, d *model.Definition) {
	if d.Clone == nil || !d.Clone.Copying {
		return
	}
	volumes := 0
	for r := range tx.Resources.Under(d.Name) {
		if r.Deleting != nil || d.Deleting != nil {
			continue
		}
		if slices.ContainsFunc(r.Volumes, func(v model.Volume) bool { return v.From != nil }) {
			return
		}
		volumes += len(r.Volumes)
	}
	next, clone := *d, *d.Clone
	if s, ok := tx.Snapshots.Get(clone.Source, clone.Snapshot); ok {
		snapshotting.Abandon(tx, s)
	}
	clone.Snapshot, clone.Copying, clone.Failed = "", false, volumes == 0
	next.Clone = &clone
	tx.PutDefinition(&next)
}

// Abandon takes back a clone whose replicas have not been defined yet.
func Abandon(tx *model.Tx, name string) {
	d, ok := tx.Definitions.Get(name)
	if !ok || d.Clone == nil || d.Clone.Copying || d.Clone.Snapshot == "" {
		return
	}
	if s, ok := tx.Snapshots.Get(d.Clone.Source, d.Clone.Snapshot); ok {
		snapshotting.Abandon(tx, s)
	}
	tx.DeleteDefinition(d.Name)
}

// Complete tells whether a clone has a replica with all its data.
func Complete(w *model.World, d *model.Definition) bool {
	for r := range w.Resources.Under(d.Name) {
		if r.Deleting == nil && r.Diskless == model.Diskful && !slices.ContainsFunc(r.Volumes, func(v model.Volume) bool { return !v.Created }) {
			return true
		}
	}
	return false
}
