package replica

import (
	"cmp"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// DesiredCount returns how many diskful replicas a resource should have, or 0 if no number was requested.
func DesiredCount(w *model.World, d *model.Definition) int {
	return cmp.Or(d.ReplicaCount, GroupCount(w, d))
}

// GroupCount returns the place count of a resource's group, or 0 if it has none.
func GroupCount(w *model.World, d *model.Definition) int {
	if g, ok := w.Groups.Get(d.Group); ok {
		return max(0, g.PlaceCount())
	}
	return 0
}
