package server

import (
	"context"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/maintenance"
	"github.com/holdfast-storage/holdfast/internal/controller/rules"
	"github.com/holdfast-storage/holdfast/internal/controller/status/alerts"
	"github.com/holdfast-storage/holdfast/internal/controller/status/space"
	"github.com/holdfast-storage/holdfast/internal/controller/store/pitr"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// housekeepingInterval is the time between two rounds of housekeeping. Every retryRounds rounds, placements
// that failed earlier are retried.
const (
	housekeepingInterval = 10 * time.Second
	retryRounds          = 6
)

// housekeeping periodically runs the work that no request or report triggers.
func (c *Controller) housekeeping(ctx context.Context) {
	t := time.NewTicker(housekeepingInterval)
	defer t.Stop()
	for round := 1; ; round++ {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
		retry := round%retryRounds == 0
		c.runMaintenance(ctx, retry)
		if retry {
			c.backUpDatabase(ctx)
		}
		c.recordSpace(ctx)
		c.markOverdueLinks(ctx)
	}
}

// markOverdueLinks turns replication links that stay down into alerts.
func (c *Controller) markOverdueLinks(ctx context.Context) {
	if len(alerts.OverdueLinks(c.eng.World(), time.Now())) == 0 {
		return
	}
	if _, err := c.eng.Do(ctx, "", alerts.MarkOverdueLinks); err != nil && ctx.Err() == nil {
		c.cfg.Log.Error("failed to mark replication links as down", "err", err)
	}
}

// recordSpace records the usage of the storage pools once an hour. The change has no actor, so it does not
// appear in the journal.
func (c *Controller) recordSpace(ctx context.Context) {
	if !space.IsDue(c.eng.World(), time.Now()) {
		return
	}
	if _, err := c.eng.Do(ctx, "", func(tx *model.Tx) error {
		space.Record(tx)
		return nil
	}); err != nil && ctx.Err() == nil {
		c.cfg.Log.Error("failed to record storage pool usage", "err", err)
	}
}

// runMaintenance runs the maintenance tasks that are due.
func (c *Controller) runMaintenance(ctx context.Context, retry bool) {
	var done []string
	due := func(tx *model.Tx) error {
		done = maintenance.RunDue(tx)
		if retry {
			rules.RevisitAll(tx)
		}
		return nil
	}
	out, err := c.eng.DoIfChanges(ctx, "housekeeping", due)
	if err != nil && ctx.Err() == nil {
		c.cfg.Log.Error("automatic maintenance failed", "err", err)
	}
	if out.World == nil {
		return
	}
	for _, action := range done {
		c.cfg.Log.Info("automatic maintenance", "action", action)
	}
}

// backUpDatabase writes the database backups that are due.
func (c *Controller) backUpDatabase(ctx context.Context) {
	export := newExporter(c.cfg, c.db, c.eng)
	if export == nil {
		return
	}
	for _, archive := range c.cfg.Archives {
		name, err := pitr.Scheduler{
			Archive:  archive,
			Interval: c.cfg.BackupInterval,
			Keep:     c.cfg.BackupKeep,
			Export:   export,
		}.BackupIfDue(ctx, time.Now())
		if err != nil && ctx.Err() == nil {
			c.cfg.Log.Error("database backup failed", "err", err)
		} else if name != "" {
			c.cfg.Log.Info("database backup written", "path", name)
		}
	}
}
