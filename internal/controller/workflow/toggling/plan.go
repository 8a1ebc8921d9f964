package toggling

import (
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// foresee takes the next phase of each change between diskful and diskless.
func foresee(tx *model.Tx, d *model.Definition) bool {
	moved := false
	for _, r := range replica.Replicas(tx.World, d.Name) {
		if r.Toggle == model.ToggleNone || r.Deleting != nil {
			continue
		}
		moved = true
		switch r.Toggle {
		case model.ToggleAddRequested:
			next := *r
			next.Toggle = model.ToggleAdding
			tx.PutResource(&next)
		case model.ToggleAdding:
			tx.PutResource(diskful(r))
		case model.ToggleRemoveRequested:
			tx.PutResource(removing(r))
		case model.ToggleRemoving:
			replica.Dropped(tx, r)
		}
	}
	return moved
}
