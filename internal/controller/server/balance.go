package server

import (
	"context"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/placement"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// runBalancer periodically adjusts the number of replicas to the place count of their resource group.
func (c *Controller) runBalancer(ctx context.Context) {
	for c.sleepInterval(ctx, placement.BalanceInterval) {
		var done []placement.BalanceAction
		_, err := c.eng.Do(ctx, "balance", func(tx *model.Tx) error {
			done = placement.Balance(tx)
			return nil
		})
		if err != nil {
			if ctx.Err() == nil {
				c.cfg.Log.Error("failed to balance resources", "err", err)
			}
			continue
		}
		for _, d := range done {
			c.cfg.Log.Info("balanced a resource", "res", d.Definition, "reason", d.Message)
		}
	}
}

// sleepInterval sleeps for an interval that a property defines. A change of the property takes effect immediately. It
// returns false if ctx is canceled.
func (c *Controller) sleepInterval(ctx context.Context, interval func(*model.World) time.Duration) bool {
	began := time.Now()
	for {
		current := interval(c.eng.World())
		wait, cancel := context.WithDeadline(ctx, began.Add(current))
		err := c.eng.Await(wait, func(w *model.World) bool { return interval(w) != current })
		cancel()
		if err != nil {
			return ctx.Err() == nil
		}
	}
}
