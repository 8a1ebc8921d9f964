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

// scheduleEvery is how often schedules are looked at: they know minutes.
const scheduleEvery = 5 * time.Second

// schedules begins what schedules want. Snapshots are taken one after the other, so that many
// resources with the same schedule do not hold each other's writes back.
func (s *Shipper) schedules(ctx context.Context) {
	since := time.Now()
	t := time.NewTicker(scheduleEvery)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
		s.begin(ctx, backup.PeriodicDue(s.cfg.Engine.World(), time.Now()))
		if s.cfg.Engine.World().Schedules.Len() == 0 {
			continue
		}
		s.begin(ctx, schedule.Due(s.cfg.Engine.World(), time.Now(), since))
		for _, run := range schedule.Drills(s.cfg.Engine.World(), time.Now(), since) {
			if backup.DrillWaits(s.cfg.Engine.World()) {
				break
			}
			s.drill(ctx, run)
		}
	}
}

func (s *Shipper) begin(ctx context.Context, runs []schedule.Run) {
	for _, run := range runs {
		err := s.withSnapshot(ctx, "schedule", func(tx *model.Tx, r *routes.Request) error { return backup.Scheduled(tx, run, r) })
		if err != nil && ctx.Err() == nil {
			s.cfg.Log.Warn("a backup has not begun when it was due", "res", run.Definition, "schedule", run.Schedule, "err", err)
			s.change(ctx, "miss a schedule", func(tx *model.Tx) error { backup.Missed(tx, run, words(err)); return nil })
		}
	}
}

// retain deletes what the schedule of a new backup does not keep.
func (s *Shipper) retain(ctx context.Context, t *model.Transfer) {
	if t.Schedule == "" {
		return
	}
	var c *backupmanifest.Catalog
	var err error
	if t.To == nil { // another cluster keeps its own order
		c, err = s.Catalogue(ctx, t.Remote)
	}
	if err != nil {
		s.cfg.Log.Warn("old backups are not deleted for now", "res", t.Definition, "remote", t.Remote, "err", err)
		return
	}
	s.change(ctx, "retain", func(tx *model.Tx) error { backup.Retain(tx, t, c); return nil })
}

// drill restores the newest backup of a resource on trial.
func (s *Shipper) drill(ctx context.Context, run schedule.Run) {
	c, err := s.Catalogue(ctx, run.Remote)
	if err == nil {
		_, err = s.cfg.Engine.Do(ctx, "schedule", func(tx *model.Tx) error { return backup.Drill(tx, run, c) })
	}
	if err != nil && ctx.Err() == nil {
		s.cfg.Log.Warn("a backup was not restored on trial", "res", run.Definition, "schedule", run.Schedule, "err", err)
		s.change(ctx, "miss a drill", func(tx *model.Tx) error { backup.MissedDrill(tx, run, words(err)); return nil })
	}
}
