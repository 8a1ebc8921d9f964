// Package all lists the workflows. A new workflow needs its own directory and one line in this list.
package all

import (
	"slices"
	"sync"

	"github.com/holdfast-storage/holdfast/internal/controller/feature/redundancy"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/cloning"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/exporting"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/formatting"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/handover"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/initialsync"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/joining"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/nodemaintenance"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/repair"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/resizing"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/restoring"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/rollback"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/scrubbing"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/toggling"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Workflows returns all workflows, in the order in which explanations list them.
func Workflows() []workflow.Workflow { return slices.Clone(workflows()) }

var workflows = sync.OnceValue(func() []workflow.Workflow {
	return []workflow.Workflow{
		joining.Workflow(),
		toggling.Workflow(),
		redundancy.Workflow(),
		initialsync.Workflow(),
		resizing.Workflow(),
		formatting.Workflow(),
		snapshotting.Workflow(),
		restoring.Workflow(),
		cloning.Workflow(),
		rollback.Workflow(),
		backingup.Workflow(),
		repair.Workflow(),
		handover.Workflow(),
		exporting.Workflow(),
		scrubbing.Workflow(),
		nodemaintenance.Workflow(),
	}
})

// Waits returns the pending phases of all workflows for a definition.
func Waits(w *model.World, d *model.Definition) []workflow.Wait {
	var out []workflow.Wait
	for _, f := range workflows() {
		out = append(out, f.Waits(w, d)...)
	}
	return out
}

// Simulate takes one step of each workflow for the given definitions, as if all nodes had reported success.
// It returns nil if no step is pending. The result is used for plans that are shown to a user and is never
// stored.
func Simulate(w *model.World, definitions []string) *model.World {
	tx := w.Begin(model.Env{})
	advanced := false
	for _, name := range definitions {
		for _, f := range workflows() {
			if d, ok := tx.Definitions.Get(name); ok && d.Deleting == nil && f.Simulate != nil {
				advanced = f.Simulate(tx, d) || advanced
			}
		}
	}
	if !advanced {
		return nil
	}
	return tx.World
}

// Kind returns the kind of operation with the given name.
func Kind(name string) (workflow.Kind, bool) {
	for _, f := range workflows() {
		if i := slices.IndexFunc(f.Kinds, func(k workflow.Kind) bool { return k.Name == name }); i >= 0 {
			return f.Kinds[i], true
		}
	}
	return workflow.Kind{}, false
}
