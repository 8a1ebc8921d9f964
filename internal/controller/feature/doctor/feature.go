// Package doctor handles DRBD resources whose nodes have disconnected or diverged. It diagnoses the problem
// from the nodes' reports, and turns the user's choice, or an action that is provably safe, into repair
// requests in the cluster state.
//
// Invariants: a repair request names specific peers and expires. Only the user decides which data is
// discarded. An unreachable node gets no repair request.
package doctor

import (
	"github.com/holdfast-storage/holdfast/internal/controller/feature"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
)

// Title is the name of the feature in the API reference.
const Title = "Doctor"

// Feature returns what the feature registers.
func Feature() feature.Feature {
	return feature.Feature{
		Title:     Title,
		Workflows: []operation.Workflow{workflow()},
	}
}
