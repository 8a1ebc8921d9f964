package gateway_test

import (
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/feature/gateway"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// TestMissingTarget checks that only a deletion succeeds because its target no longer exists.
func TestMissingTarget(t *testing.T) {
	now := time.Unix(1, 0)
	for _, target := range []model.Target{{}, {Stopped: true}, {Deleting: &now}} {
		tx := model.NewWorld().Begin(model.Env{Now: now, NewUUID: func() string { return "id" }})
		op, _ := tx.Operations.Get(gateway.Start(tx, &target))
		tx.DeleteTarget("", "")
		_, err := gateway.Feature().Workflows[0].Kinds[0].Step(tx, op, nil)
		op, _ = tx.Operations.Get(op.ID)
		if err != nil || op.Running() || op.Canceled != (target.Deleting == nil) {
			t.Errorf("target %+v: operation = %+v, error = %v", target, op, err)
		}
	}
}
