package lifecycle

import (
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// simulateToggles moves each toggle between diskful and diskless to its next phase.
func simulateToggles(tx *model.Tx, d *model.Definition) bool {
	advanced := false
	for _, r := range replica.Replicas(tx.World, d.Name) {
		if r.Toggle == model.ToggleNone || r.Deleting != nil {
			continue
		}
		advanced = true
		switch r.Toggle {
		case model.ToggleAddRequested:
			next := *r
			next.Toggle = model.ToggleAdding
			tx.PutResource(&next)
		case model.ToggleAdding:
			tx.PutResource(asDiskful(r))
		case model.ToggleRemoveRequested:
			tx.PutResource(asRemoving(r))
		case model.ToggleRemoving:
			replica.FinishRemoveDisk(tx, r)
		}
	}
	return advanced
}
