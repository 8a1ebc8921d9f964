package backuprunner

import (
	"context"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/backup"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/schedule"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// scheduleInterval is how often schedules are checked. Their resolution is one minute.
const scheduleInterval = 5 * time.Second

// runSchedules starts scheduled backups when they are due. Snapshots are taken one at a time, so that
// resources with the same schedule do not prolong each other's I/O suspension.
func (s *Runner) runSchedules(ctx context.Context) {
	since := time.Now()
	t := time.NewTicker(scheduleInterval)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
		s.startBackups(ctx, backup.DuePeriodicRuns(s.cfg.Engine.World(), time.Now()))
		if s.cfg.Engine.World().Schedules.Len() == 0 {
			continue
		}
		s.startBackups(ctx, schedule.DueBackups(s.cfg.Engine.World(), time.Now(), since))
		for _, run := range schedule.DueRestoreTests(s.cfg.Engine.World(), time.Now(), since) {
			if backup.RestoreTestMustWait(s.cfg.Engine.World()) {
				break
			}
			s.startRestoreTest(ctx, run)
		}
	}
}

func (s *Runner) startBackups(ctx context.Context, runs []schedule.Run) {
	for _, run := range runs {
		err := s.withSnapshot(ctx, "schedule", func(tx *model.Tx, r *routes.Request) error {
			return backup.StartScheduled(tx, run, r)
		})
		if err != nil && ctx.Err() == nil {
			s.cfg.Log.Warn("scheduled backup failed to start", "res", run.Definition, "schedule",
				run.Schedule, "err", err)
			s.update(ctx, "record missed backup", func(tx *model.Tx) error {
				backup.RecordMissed(tx, run, errorText(err))
				return nil
			})
		}
	}
}

// applyRetention deletes the backups that have expired under the schedule of a new backup.
func (s *Runner) applyRetention(ctx context.Context, t *model.Transfer) {
	if t.Schedule == "" {
		return
	}
	var c *backupmanifest.Catalog
	var err error
	if t.To == nil { // another cluster applies its own retention
		c, err = s.Catalog(ctx, t.Remote)
	}
	if err != nil {
		s.cfg.Log.Warn("cannot list backups; retention postponed", "res", t.Definition, "remote", t.Remote, "err", err)
		return
	}
	s.update(ctx, "retain", func(tx *model.Tx) error { backup.ApplyRetention(tx, t, c); return nil })
}

// startRestoreTest starts a test restore of the newest backup of a resource.
func (s *Runner) startRestoreTest(ctx context.Context, run schedule.Run) {
	c, err := s.Catalog(ctx, run.Remote)
	if err == nil {
		_, err = s.cfg.Engine.Do(ctx, "schedule", func(tx *model.Tx) error {
			return backup.StartRestoreTest(tx, run, c)
		})
	}
	if err != nil && ctx.Err() == nil {
		s.cfg.Log.Warn("restore test failed to start", "res", run.Definition, "schedule", run.Schedule, "err", err)
		s.update(ctx, "record missed restore test", func(tx *model.Tx) error {
			backup.RecordMissedRestoreTest(tx, run, errorText(err))
			return nil
		})
	}
}
