package runtime

import (
	"context"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/platform/workqueue"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// resourceWorkers limits for how many resources a timer runs at the same time.
const resourceWorkers = 8

// allKey is the key in a queue that stands for the entire cluster.
const allKey = ""

// Timers runs the timers of all features, each in a queue of its own.
type Timers struct {
	env     *Env
	overdue *Overdue
	timers  []*timer
	started time.Time
	wg      sync.WaitGroup
}

type timer struct {
	operation.Timer
	queue *workqueue.Queue
}

// NewTimers returns a Timers. It registers a listener with the engine, so the engine must not be running yet.
func NewTimers(env *Env, overdue *Overdue, declared []operation.Timer) *Timers {
	r := &Timers{env: env, overdue: overdue}
	for _, d := range declared {
		t := &timer{Timer: d}
		t.queue = workqueue.New(resourceWorkers, func(ctx context.Context, key string) (time.Duration, error) {
			return r.process(ctx, t, key)
		})
		r.timers = append(r.timers, t)
	}
	env.Engine.Listen(r.onChange)
	return r
}

// Run runs the timers until ctx is canceled.
func (r *Timers) Run(ctx context.Context) {
	r.started = time.Now()
	w := r.env.World()
	r.onChange(w, w, model.Touched{All: true})
	for _, t := range r.timers {
		r.wg.Go(func() { t.queue.Run(ctx) })
	}
	r.wg.Wait()
}

func (r *Timers) onChange(old, now *model.World, touched model.Touched) {
	c := operation.Change{Old: old, New: now, Touched: touched}
	changesNodes := c.ChangesNodes()
	for _, t := range r.timers {
		if t.PerResource == 0 {
			t.wake(allKey, t.Wake(c))
			continue
		}
		t.wake(allKey, operation.WakeIf(changesNodes, t.PerResource))
		for key := range c.Definitions {
			t.wake(key, t.PerResource)
		}
	}
}

func (t *timer) wake(key string, delay time.Duration) {
	if delay == 0 {
		t.queue.Add(key)
	} else if delay != operation.Never {
		t.queue.AddAfter(key, delay)
	}
}

func (r *Timers) process(ctx context.Context, t *timer, key string) (time.Duration, error) {
	w := r.env.World()
	if t.PerResource != 0 && key == allKey {
		for d := range w.Definitions.All {
			t.queue.Add(model.Key(d.Name))
		}
		return 0, nil
	}
	id := workID{name: t.Name, resource: key}
	r.overdue.begin(id, 0, "it has started, and does not end")
	again, err := t.Run(ctx, operation.Tick{World: w, Now: time.Now(), Started: r.started, Resource: key, Go: r.wg.Go,
		Commit: func(actor string, change func(*model.Tx) []string) error { return r.commit(ctx, actor, change) }})
	if err == nil {
		r.overdue.end(id)
	} else if ctx.Err() == nil {
		r.overdue.explain(id, err.Error())
		r.env.Log.Error("automatic maintenance failed; retrying", "task", t.Name, "res", key, "err", err)
	}
	return again, err
}

func (r *Timers) commit(ctx context.Context, actor string, change func(*model.Tx) []string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	// The result is awaited even during a shutdown, so that every action that was stored is logged.
	var actions []string
	out, err := r.env.Engine.DoIfChanges(context.WithoutCancel(ctx), actor, func(tx *model.Tx) error {
		actions = change(tx)
		return nil
	})
	if err == nil && out.World != nil {
		for _, action := range actions {
			r.env.Log.Info("automatic maintenance", "action", action)
		}
	}
	return err
}
