package runtime

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/workqueue"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	// jobWorkers limits how many resources run a job of one queue at the same time. With a single worker,
	// a slow snapshot would delay all others. With many, resources would prolong each other's I/O suspension.
	jobWorkers = 4
	// settleDelay is the time between a change and the evaluation of the schedules. It lets a new resource get
	// its replicas, and the satellites connect to a new controller.
	settleDelay = 5 * time.Second
	// dueInterval is the time between two evaluations while a job is due.
	dueInterval = 20 * time.Second
	// maxSleep limits how late a job is if the system clock is changed, because timers ignore that.
	maxSleep = 5 * time.Minute
)

// Jobs starts the scheduled work of all resources. The evaluation never waits, and hands what is due to the queue of
// its remote, so a silent remote delays only its own jobs. Resources without a schedule cost nothing.
type Jobs struct {
	env       *Env
	overdue   *Overdue
	schedules []operation.Schedule
	queue     *workqueue.Queue
	started   time.Time
	wg        sync.WaitGroup

	// The remaining fields belong to the only worker of queue.
	byRemote map[string]*workqueue.Queue
	// due holds the names of the due jobs by resource key.
	due map[string][]string
}

// NewJobs returns a Jobs. It registers a listener with the engine, so the engine must not be running yet.
func NewJobs(env *Env, overdue *Overdue, schedules []operation.Schedule) *Jobs {
	r := &Jobs{env: env, overdue: overdue, schedules: schedules, byRemote: map[string]*workqueue.Queue{},
		due: map[string][]string{}}
	r.queue = workqueue.New(1, r.evaluate)
	env.Engine.Listen(r.onChange)
	return r
}

// Run starts jobs until ctx is canceled.
func (r *Jobs) Run(ctx context.Context) {
	r.started = time.Now()
	r.queue.AddAfter(allKey, settleDelay)
	r.queue.Run(ctx)
	r.wg.Wait()
}

func (r *Jobs) onChange(_, w *model.World, touched model.Touched) {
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

func (r *Jobs) jobsOf(key string) (out []operation.Job) {
	w := r.env.World()
	if d, ok := w.Definitions.Get(key); ok {
		for _, schedule := range r.schedules {
			out = append(out, schedule(w, d, time.Now(), r.started)...)
		}
	}
	return out
}

// evaluate queues the due jobs of a resource, and returns the time until the next.
func (r *Jobs) evaluate(ctx context.Context, key string) (again time.Duration, _ error) {
	if key == allKey {
		for d := range r.env.World().Definitions.All {
			r.queue.Add(model.Key(d.Name))
		}
		return 0, nil
	}
	var due []string
	for _, job := range r.jobsOf(key) {
		wait := min(time.Until(job.Due), maxSleep)
		if wait <= 0 {
			due, wait = append(due, job.Name), dueInterval
			r.dispatch(ctx, key, job)
		}
		again = min(cmp.Or(again, wait), wait)
	}
	for _, name := range r.due[key] {
		if !slices.Contains(due, name) {
			r.overdue.end(workID{name: name, resource: key})
		}
	}
	delete(r.due, key)
	if len(due) > 0 {
		r.due[key] = due
	}
	return again, nil
}

func (r *Jobs) dispatch(ctx context.Context, key string, job operation.Job) {
	id, remote := workID{name: job.Name, resource: key}, model.Key(job.Remote)
	cause := "it or the scheduled work before it is waiting for nodes"
	if job.Remote != "" {
		cause = "it is waiting for remote '" + job.Remote + "'"
	}
	r.overdue.begin(id, job.Grace, cause)
	if job.Obstacle != "" {
		r.overdue.explain(id, job.Obstacle)
		return
	}
	if r.byRemote[remote] == nil {
		queue := workqueue.New(jobWorkers, func(ctx context.Context, key string) (time.Duration, error) {
			return 0, r.runDue(ctx, remote, key)
		})
		r.byRemote[remote] = queue
		r.wg.Go(func() { queue.Run(ctx) })
	}
	r.byRemote[remote].Add(key)
}

// runDue runs those jobs of a resource and a remote that are still due.
func (r *Jobs) runDue(ctx context.Context, remote, key string) (errs error) {
	defer r.queue.AddAfter(key, settleDelay)
	for _, job := range r.jobsOf(key) {
		if model.Key(job.Remote) != remote || job.Obstacle != "" || time.Until(job.Due) > 0 || ctx.Err() != nil {
			continue
		}
		id, err := workID{name: job.Name, resource: key}, job.Run(ctx)
		if err == nil {
			r.overdue.end(id)
		} else if ctx.Err() == nil {
			r.overdue.explain(id, err.Error())
			r.env.Log.Error("cannot store the result of a schedule; retrying", "res", key, "err", err)
		}
		errs = errors.Join(errs, err)
	}
	return errs
}

// StartScheduled starts the operation of a job, and waits for its snapshot.
func (e *Env) StartScheduled(
	ctx context.Context, actor string, f func(*model.Tx) (string, error),
) (started bool, err error) {
	return e.Operations.Execute(ctx, actor, func(tx *model.Tx) (string, error) {
		id, err := f(tx)
		// Failures of schedules have their own alerts.
		operation.Update(tx, id, func(op *model.Operation) { op.Scheduled, op.NoAlert = true, true })
		return id, err
	})
}

// RecordMissed stores why scheduled work has failed, so that users can see it.
func (e *Env) RecordMissed(
	ctx context.Context, task, resource string, cause error, record func(tx *model.Tx, reason string),
) error {
	if ctx.Err() != nil {
		return nil // the next controller repeats the work
	}
	e.Log.Warn("scheduled work failed", "task", task, "res", resource, "err", cause)
	reason := cause.Error()
	if f, ok := apierror.As(cause); ok {
		reason = strings.TrimSpace(f.Error() + " " + f.Correction)
	}
	_, err := e.Engine.DoIfChanges(ctx, "schedule", func(tx *model.Tx) error { record(tx, reason); return nil })
	return err
}
