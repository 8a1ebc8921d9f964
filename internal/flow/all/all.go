// Package all lists the changes in phases. A new flow is one folder and one line here.
package all

import (
	"slices"
	"sync"

	"github.com/holdfast-storage/holdfast/internal/flow"
	"github.com/holdfast-storage/holdfast/internal/flow/beginning"
	"github.com/holdfast-storage/holdfast/internal/flow/cloning"
	"github.com/holdfast-storage/holdfast/internal/flow/formatting"
	"github.com/holdfast-storage/holdfast/internal/flow/growing"
	"github.com/holdfast-storage/holdfast/internal/flow/handover"
	"github.com/holdfast-storage/holdfast/internal/flow/healing"
	"github.com/holdfast-storage/holdfast/internal/flow/joining"
	"github.com/holdfast-storage/holdfast/internal/flow/migrating"
	"github.com/holdfast-storage/holdfast/internal/flow/restoring"
	"github.com/holdfast-storage/holdfast/internal/flow/rollback"
	"github.com/holdfast-storage/holdfast/internal/flow/shipping"
	"github.com/holdfast-storage/holdfast/internal/flow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/flow/toggling"
	"github.com/holdfast-storage/holdfast/internal/model"
)

// Flows are all changes in phases, in the order in which explanations name them.
func Flows() []flow.Flow { return slices.Clone(flows()) }

var flows = sync.OnceValue(func() []flow.Flow {
	return []flow.Flow{
		joining.Flow(),
		toggling.Flow(),
		migrating.Flow(),
		beginning.Flow(),
		growing.Flow(),
		formatting.Flow(),
		snapshotting.Flow(),
		restoring.Flow(),
		cloning.Flow(),
		rollback.Flow(),
		shipping.Flow(),
		healing.Flow(),
		handover.Flow(),
	}
})

// Waits says what is not over yet of all changes of a definition.
func Waits(w *model.World, d *model.Definition) []flow.Wait {
	var out []flow.Wait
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
