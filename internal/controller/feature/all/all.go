// Package all lists the features. A new feature needs its own directory and one line in this list.
package all

import (
	"slices"
	"sync"

	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/feature"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/access"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/doctor"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/gateway"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/node"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/recovery"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/redundancy"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/replicationtls"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/resource"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/scrub"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/settings"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/trash"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Features returns all features.
func Features() []feature.Feature {
	return []feature.Feature{
		resource.Feature(),
		redundancy.Feature(),
		snapshot.Feature(),
		backup.Feature(),
		doctor.Feature(),
		replicationtls.Feature(),
		gateway.Feature(),
		scrub.Feature(),
		node.Feature(),
		trash.Feature(gateway.Restore),
		recovery.Feature(),
		monitoring.Feature(),
		access.Feature(),
		settings.Feature(),
	}
}

// Workflows returns all workflows, in the order in which explanations list them.
func Workflows() []operation.Workflow { return slices.Clone(workflows()) }

var workflows = sync.OnceValue(func() (out []operation.Workflow) {
	for _, f := range Features() {
		out = append(out, f.Workflows...)
	}
	return out
})

// Alerts returns the checks of all features.
func Alerts() []health.Checks { return slices.Clone(alerts()) }

var alerts = sync.OnceValue(func() (out []health.Checks) {
	for _, f := range Features() {
		out = append(out, f.Alerts)
	}
	return out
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
