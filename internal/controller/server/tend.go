package server

import (
	"context"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/maintenance"
	"github.com/holdfast-storage/holdfast/internal/controller/rules"
	"github.com/holdfast-storage/holdfast/internal/controller/status/alerts"
	"github.com/holdfast-storage/holdfast/internal/controller/status/space"
	"github.com/holdfast-storage/holdfast/internal/controller/store/pitr"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/rollback"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// How often the controller looks for what is due, and how many such looks lie between
// two at everything that may have found no place before.
const (
	tendEvery  = 10 * time.Second
	retryEvery = 6
)

// tend does from time to time what no report and no call leads to.
func (c *Controller) tend(ctx context.Context) {
	t := time.NewTicker(tendEvery)
	defer t.Stop()
	for round := 1; ; round++ {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
		all := round%retryEvery == 0
		c.tendOnce(ctx, all)
		c.rollbacks(ctx)
		if all {
			c.copyDatabase(ctx)
		}
		c.noteSpace(ctx)
		c.markOverdueLinks(ctx)
	}
}

// markOverdueLinks turns replication links that stay down into alerts.
func (c *Controller) markOverdueLinks(ctx context.Context) {
	if len(alerts.OverdueLinks(c.eng.World(), time.Now())) == 0 {
		return
	}
	if _, err := c.eng.Do(ctx, "", alerts.MarkOverdueLinks); err != nil && ctx.Err() == nil {
		c.cfg.Log.Error("replication links were not marked as down", "err", err)
	}
}

// noteSpace writes down once an hour what storage pools use. Nobody has asked for that, so that
// the journal has nothing of it.
func (c *Controller) noteSpace(ctx context.Context) {
	if !space.Due(c.eng.World(), time.Now()) {
		return
	}
	if _, err := c.eng.Do(ctx, "", func(tx *model.Tx) error { space.Note(tx); return nil }); err != nil && ctx.Err() == nil {
		c.cfg.Log.Error("write down what storage pools use", "err", err)
	}
}

// tendOnce looks on a copy first, so that calls need not wait while nothing is due.
func (c *Controller) tendOnce(ctx context.Context, all bool) {
	var done []string
	due := func(tx *model.Tx) error {
		done = maintenance.Tend(tx)
		if all {
			rules.Retry(tx)
		}
		return nil
	}
	tx, err := c.eng.Preview("tend", due)
	if err == nil && !tx.Durable() {
		return
	}
	if err == nil {
		_, err = c.eng.Do(ctx, "tend", due)
	}
	if err != nil && ctx.Err() == nil {
		c.cfg.Log.Error("do what is due", "err", err)
		return
	}
	for _, what := range done {
		c.cfg.Log.Info("done automatically", "what", what)
	}
}

// rollbacks continues the rollbacks whose callers no longer wait. An error here concerns the
// database, not the rollback, so the next round retries.
func (c *Controller) rollbacks(ctx context.Context) {
	for d := range c.eng.World().Definitions.All {
		if d.Rollback == nil {
			continue
		}
		next := func(tx *model.Tx) error { _, err := rollback.Continue(tx, d.Name); return err }
		if tx, err := c.eng.Preview("tend", next); err == nil && !tx.Durable() {
			continue
		}
		if _, err := c.eng.Do(ctx, "tend", next); err != nil && ctx.Err() == nil {
			c.cfg.Log.Error("cannot continue a rollback", "res", d.Name, "snapshot", d.Rollback.Snapshot, "err", err)
		}
	}
}

// copyDatabase writes the database backups that are due.
func (c *Controller) copyDatabase(ctx context.Context) {
	export := exporter(c.cfg, c.db, c.eng)
	if export == nil {
		return
	}
	for _, archive := range c.cfg.Archives {
		name, err := pitr.Keeper{Archive: archive, Every: c.cfg.CopyEvery, Keep: c.cfg.CopyKeep, Export: export}.Once(ctx, time.Now())
		if err != nil && ctx.Err() == nil {
			c.cfg.Log.Error("database backup failed", "err", err)
		} else if name != "" {
			c.cfg.Log.Info("database backup written", "path", name)
		}
	}
}
