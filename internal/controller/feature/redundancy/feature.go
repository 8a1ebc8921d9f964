// Package redundancy is the only code that adds or removes the disks of existing resources in the background.
//
// Evacuation, eviction, balancing and auto-diskful are policies that state a Need. Draining, moving, rebalancing and
// rebuilding choose their targets in advance, and queue a model.MovePlan. All of them pass the checks of admit.go and
// the same limits, and Schedule runs them as operations.
//
// Invariant: a working disk is removed only if its replacement is UpToDate, or the requested number of UpToDate disks
// remains. A move has no replacement only if the user has allowed that.
package redundancy

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/feature"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
)

// Title is the name of the feature in the API reference.
const Title = "Moves and failures"

// Feature returns what the feature registers.
func Feature() feature.Feature {
	return feature.Feature{
		Title:     Title,
		Routes:    slices.Concat(routes(), failureRoutes()),
		Workflows: []operation.Workflow{workflow()},
		Timers:    timers(),
		Alerts:    alerts(),
	}
}
