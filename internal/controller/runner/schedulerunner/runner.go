// Package schedulerunner starts automatic snapshots, scheduled backups and restore tests when they are due.
// Each resource definition has its own timer, so resources without a schedule cost nothing.
package schedulerunner

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/schedule"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/controller/operation/runtime"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/workqueue"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	// maxWorkers limits how many resources take a scheduled snapshot at the same time. With a single worker,
	// a slow snapshot would delay all others. With many, resources would prolong each other's I/O suspension.
	maxWorkers = 4
	// settleDelay is the time between a change and the evaluation of the schedules. It lets a new resource get
	// its replicas, and the satellites connect to a new controller.
	settleDelay = 5 * time.Second
	// retryDelay is the time before a failed automatic snapshot is retried.
	retryDelay = time.Minute
	// busyDelay is the time before a restore test checks again whether others are still running.
	busyDelay = 20 * time.Second
	// maxSleep limits how late a run is if the system clock is changed, because timers ignore that.
	maxSleep = 5 * time.Minute
	// allKey is the key in the queue that stands for all resource definitions.
	allKey = ""
)

// Config holds the dependencies of a Runner.
type Config struct {
	Engine     *engine.Engine
	Operations *runtime.Runner
	// Catalog lists the backups on a remote.
	Catalog func(ctx context.Context, remote string) (*backupmanifest.Catalog, error)
	Log     *slog.Logger
}

// Runner starts scheduled operations.
type Runner struct {
	cfg   Config
	queue *workqueue.Queue
	// since is when Run was called.
	since time.Time
	// failedAt maps the key of a resource to the time at which its last automatic snapshot failed.
	failedAt sync.Map
}

// New returns a Runner. It registers a listener with the engine, so the engine must not be running yet.
func New(cfg Config) *Runner {
	r := &Runner{cfg: cfg}
	r.queue = workqueue.New(maxWorkers, r.process)
	cfg.Engine.Listen(r.onChange)
	return r
}

// Run starts scheduled operations until ctx is canceled.
func (r *Runner) Run(ctx context.Context) {
	r.since = time.Now()
	r.queue.AddAfter(allKey, settleDelay)
	r.queue.Run(ctx)
}

func (r *Runner) onChange(_, w *model.World, touched model.Touched) {
	if touched.All || touched.Schedules {
		r.queue.AddAfter(allKey, settleDelay)
	}
	for key := range touched.Definitions {
		r.queue.AddAfter(key, settleDelay)
	}
	for _, id := range touched.Operations {
		if op, ok := w.Operations.Get(id); ok && op.Resources[0] != "" {
			r.queue.AddAfter(model.Key(op.Resources[0]), settleDelay)
		}
	}
}

// task is scheduled work that is due at a certain time.
type task struct {
	at  time.Time
	run func(context.Context) error
}

// tasks returns the next occurrence of all scheduled work for a resource definition.
func (r *Runner) tasks(w *model.World, d *model.Definition) (out []task) {
	now := time.Now()
	if at, enabled := snapshot.NextAutomatic(w, d, now); enabled {
		if failed, ok := r.failedAt.Load(model.Key(d.Name)); ok && failed.(time.Time).Add(retryDelay).After(at) {
			at = failed.(time.Time).Add(retryDelay)
		}
		out = append(out, task{at, func(ctx context.Context) error { return r.takeSnapshot(ctx, d.Name) }})
	}
	for _, run := range append(backup.NextPeriodicRuns(w, d, now), schedule.NextBackups(w, d, now, r.since)...) {
		out = append(out, task{run.At, func(ctx context.Context) error { return r.startBackup(ctx, run) }})
	}
	for _, run := range schedule.NextRestoreTests(w, d, now, r.since) {
		if !run.At.After(now) && backup.RestoreTestMustWait(w) {
			run.At = now.Add(busyDelay)
		}
		out = append(out, task{run.At, func(ctx context.Context) error { return r.startRestoreTest(ctx, run) }})
	}
	checkRPO := func(ctx context.Context) error {
		_, err := r.cfg.Engine.DoIfChanges(ctx, "schedule", func(tx *model.Tx) error {
			backingup.UpdateOverdue(tx, d.Name)
			return nil
		})
		return err
	}
	if backingup.IsOverdue(w, d, now) != d.BackupOverdue {
		out = append(out, task{now, checkRPO})
	} else if at := backingup.RPODeadline(w, d, now); at.After(now) {
		out = append(out, task{at, checkRPO})
	}
	return out
}

// process runs the tasks of a resource definition that are due, and returns the time until the next.
func (r *Runner) process(ctx context.Context, key string) (again time.Duration, err error) {
	w := r.cfg.Engine.World()
	if key == allKey {
		for d := range w.Definitions.All {
			r.queue.Add(model.Key(d.Name))
		}
		return 0, nil
	}
	d, ok := w.Definitions.Get(key)
	if !ok {
		r.failedAt.Delete(key)
		return 0, nil
	}
	for _, t := range r.tasks(w, d) {
		wait := min(time.Until(t.at), maxSleep)
		if wait <= 0 && ctx.Err() == nil {
			err, wait = errors.Join(err, t.run(ctx)), settleDelay
		}
		if again == 0 || wait < again {
			again = wait
		}
	}
	if err != nil && ctx.Err() == nil {
		r.cfg.Log.Error("cannot store the result of a schedule; retrying", "res", d.Name, "err", err)
	}
	return again, err
}

// start starts an operation and waits for its snapshot.
func (r *Runner) start(ctx context.Context, actor string, f func(*model.Tx) (string, error)) (started bool, err error) {
	return r.cfg.Operations.Execute(ctx, actor, func(tx *model.Tx) (string, error) {
		id, err := f(tx)
		// Failures of schedules have their own alerts.
		operation.Update(tx, id, func(op *model.Operation) { op.Scheduled, op.NoAlert = true, true })
		return id, err
	})
}

func (r *Runner) takeSnapshot(ctx context.Context, name string) error {
	const actor = "automatic snapshot"
	_, err := r.start(ctx, actor, func(tx *model.Tx) (string, error) {
		id := tx.NewUUID()
		return id, snapshot.RequestAutomatic(tx, name, id)
	})
	if err != nil {
		r.failedAt.Store(model.Key(name), time.Now())
		return r.recordMissed(ctx, actor, name, err, func(tx *model.Tx, reason string) {
			snapshot.RecordMissed(tx, name, reason)
		})
	}
	r.failedAt.Delete(model.Key(name))
	var deleted []string
	_, err = r.cfg.Engine.Do(context.WithoutCancel(ctx), actor, func(tx *model.Tx) error {
		deleted = snapshot.RecordTaken(tx, name)
		return nil
	})
	if err == nil && len(deleted) > 0 {
		r.cfg.Log.Info("deleted expired automatic snapshots", "res", name, "snapshots", deleted)
	}
	return err
}

func (r *Runner) startBackup(ctx context.Context, run schedule.Run) error {
	started, err := r.start(ctx, "schedule", func(tx *model.Tx) (string, error) {
		return backup.StartScheduled(tx, run)
	})
	if started {
		return nil // the transfer records any failure
	}
	return r.recordMissed(ctx, "scheduled backup", run.Definition, err, func(tx *model.Tx, reason string) {
		backup.RecordMissed(tx, run, reason)
	})
}

// startRestoreTest starts a test restore of the newest backup of a resource.
func (r *Runner) startRestoreTest(ctx context.Context, run schedule.Run) error {
	c, err := r.cfg.Catalog(ctx, run.Remote)
	if err == nil {
		_, err = r.cfg.Engine.Do(ctx, "schedule", func(tx *model.Tx) error {
			if backup.RestoreTestMustWait(tx.World) {
				return nil
			}
			return backup.StartRestoreTest(tx, run, c)
		})
	}
	if err == nil {
		return nil
	}
	return r.recordMissed(ctx, "restore test", run.Definition, err, func(tx *model.Tx, reason string) {
		backup.RecordMissedRestoreTest(tx, run, reason)
	})
}

// recordMissed stores why scheduled work has failed, so that users can see it.
func (r *Runner) recordMissed(
	ctx context.Context, task, resource string, cause error, record func(tx *model.Tx, reason string),
) error {
	if ctx.Err() != nil {
		return nil // the next controller repeats the work
	}
	r.cfg.Log.Warn("scheduled work failed", "task", task, "res", resource, "err", cause)
	reason := cause.Error()
	if f, ok := apierror.As(cause); ok {
		reason = strings.TrimSpace(f.Error() + " " + f.Correction)
	}
	_, err := r.cfg.Engine.DoIfChanges(ctx, "schedule", func(tx *model.Tx) error { record(tx, reason); return nil })
	return err
}
