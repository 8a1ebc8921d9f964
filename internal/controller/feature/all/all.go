// Package all lists the workflows. A new workflow needs its own directory and one line in this list.
package all

import (
	"slices"
	"sync"

	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/doctor"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/gateway"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/node/maintenance"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/redundancy"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/resource/lifecycle"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/scrub"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/cloning"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/restoring"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/rollback"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Workflows returns all workflows, in the order in which explanations list them.
func Workflows() []operation.Workflow { return slices.Clone(workflows()) }

var workflows = sync.OnceValue(func() []operation.Workflow {
	return []operation.Workflow{
		lifecycle.Joining(),
		lifecycle.Toggling(),
		redundancy.Workflow(),
		lifecycle.InitialSync(),
		lifecycle.Resizing(),
		lifecycle.Formatting(),
		snapshotting.Workflow(),
		restoring.Workflow(),
		cloning.Workflow(),
		rollback.Workflow(),
		backingup.Workflow(),
		doctor.Workflow(),
		lifecycle.Handover(),
		gateway.Workflow(),
		scrub.Workflow(),
		maintenance.Workflow(),
	}
})

// Waits returns the pending phases of all workflows for a definition.
func Waits(w *model.World, d *model.Definition) []operation.Wait {
	var out []operation.Wait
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
func Kind(name string) (operation.Kind, bool) {
	for _, f := range workflows() {
		if i := slices.IndexFunc(f.Kinds, func(k operation.Kind) bool { return k.Name == name }); i >= 0 {
			return f.Kinds[i], true
		}
	}
	return operation.Kind{}, false
}
