// Package all lists the changes in phases. A new flow is one folder and one line here.
package all

import (
	"slices"
	"sync"

	"github.com/holdfast-storage/holdfast/internal/controller/workflow"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/cloning"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/formatting"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/handover"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/initialsync"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/joining"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/migrating"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/repair"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/resizing"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/restoring"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/rollback"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/toggling"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Flows are all changes in phases, in the order in which explanations name them.
func Flows() []workflow.Flow { return slices.Clone(flows()) }

var flows = sync.OnceValue(func() []workflow.Flow {
	return []workflow.Flow{
		joining.Flow(),
		toggling.Flow(),
		migrating.Flow(),
		initialsync.Flow(),
		resizing.Flow(),
		formatting.Flow(),
		snapshotting.Flow(),
		restoring.Flow(),
		cloning.Flow(),
		rollback.Flow(),
		backingup.Flow(),
		repair.Flow(),
		handover.Flow(),
	}
})

// Waits says what is not over yet of all changes of a definition.
func Waits(w *model.World, d *model.Definition) []workflow.Wait {
	var out []workflow.Wait
	for _, f := range flows() {
		out = append(out, f.Waits(w, d)...)
	}
	return out
}

// Foresee takes one step of each flow of some definitions, as if all nodes had reported well. Nil
// means that nothing waits. It is for plans that are shown to a user, and is never stored.
func Foresee(w *model.World, definitions []string) *model.World {
	tx := w.Begin(model.Env{})
	moved := false
	for _, name := range definitions {
		for _, f := range flows() {
			if d, ok := tx.Definitions.Get(name); ok && d.Deleting == nil && f.Foresee != nil {
				moved = f.Foresee(tx, d) || moved
			}
		}
	}
	if !moved {
		return nil
	}
	return tx.World
}
