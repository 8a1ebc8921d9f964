package effects

import (
	"context"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/schedule"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// restoreTestGrace lets the restore tests of many resources, which are due together, run one after another.
const restoreTestGrace = 12 * time.Hour

func (s *Service) schedule(w *model.World, d *model.Definition, now, started time.Time) (out []operation.Job) {
	for _, run := range append(backup.NextPeriodicRuns(w, d, now), schedule.NextBackups(w, d, now, started)...) {
		// The job only takes the snapshot, so it does not wait for the remote.
		job := operation.Job{Name: "backup of schedule " + run.Schedule + " to remote " + run.Remote, Due: run.At,
			Run: func(ctx context.Context) error { return s.startBackup(ctx, run) }}
		if run.Previous != nil {
			job.Obstacle = "the previous backup has not ended: " + backingup.DescribePhase(w, run.Previous)
		}
		out = append(out, job)
	}
	for _, run := range schedule.NextRestoreTests(w, d, now, started) {
		job := operation.Job{Name: "restore test from remote " + run.Remote, Due: run.At, Remote: run.Remote,
			Grace: restoreTestGrace, Run: func(ctx context.Context) error { return s.startRestoreTest(ctx, run) }}
		if !run.At.After(now) && backup.RestoreTestMustWait(w, run.Remote) {
			job.Obstacle = "too many other restore tests are running"
		}
		out = append(out, job)
	}
	due := now
	if backingup.IsOverdue(w, d, now) == d.BackupOverdue {
		due = backingup.RPODeadline(w, d, now)
		if !due.After(now) {
			return out
		}
	}
	return append(out, operation.Job{Name: "check of the RPO", Due: due,
		Run: func(ctx context.Context) error { return s.checkRPO(ctx, d.Name) }})
}

func (s *Service) checkRPO(ctx context.Context, resource string) error {
	_, err := s.Engine.DoIfChanges(ctx, "schedule", func(tx *model.Tx) error {
		backingup.UpdateOverdue(tx, resource)
		return nil
	})
	return err
}

func (s *Service) startBackup(ctx context.Context, run schedule.Run) error {
	started, err := s.StartScheduled(ctx, "schedule", func(tx *model.Tx) (string, error) {
		return backup.StartScheduled(tx, run)
	})
	if started {
		return nil // the transfer records any failure
	}
	return s.RecordMissed(ctx, "scheduled backup", run.Definition, err, func(tx *model.Tx, reason string) {
		backup.RecordMissed(tx, run, reason)
	})
}

// startRestoreTest starts a test restore of the newest backup of a resource.
func (s *Service) startRestoreTest(ctx context.Context, run schedule.Run) error {
	c, err := s.Transfers.Catalog(ctx, run.Remote)
	if err == nil {
		_, err = s.Engine.Do(ctx, "schedule", func(tx *model.Tx) error {
			if backup.RestoreTestMustWait(tx.World, run.Remote) {
				return nil
			}
			return backup.StartRestoreTest(tx, run, c)
		})
	}
	if err == nil {
		return nil
	}
	return s.RecordMissed(ctx, "restore test", run.Definition, err, func(tx *model.Tx, reason string) {
		backup.RecordMissedRestoreTest(tx, run, reason)
	})
}
