package server

import (
	"context"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/placement"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// balance looks after the place counts from time to time.
func (c *Controller) balance(ctx context.Context) {
	for c.pause(ctx, placement.BalanceInterval) {
		var done []placement.Balanced
		_, err := c.eng.Do(ctx, "balance", func(tx *model.Tx) error {
			done = placement.Balance(tx)
			return nil
		})
		if err != nil && ctx.Err() == nil {
			c.cfg.Log.Error("balance the place counts", "err", err)
		}
		for _, d := range done {
			c.cfg.Log.Info("balanced", "res", d.Definition, "why", d.Done)
		}
	}
}

// pause waits for a time that a property sets, and that counts at once when it changes. It
// is false when the context ends.
func (c *Controller) pause(ctx context.Context, span func(*model.World) time.Duration) bool {
	began := time.Now()
	for {
		now := span(c.eng.World())
		wait, cancel := context.WithDeadline(ctx, began.Add(now))
		changed := c.eng.Await(wait, func(w *model.World) bool { return span(w) != now })
		cancel()
		if changed != nil {
			return ctx.Err() == nil
		}
	}
}
