// Package runtime executes the work that features declare with package operation. Timers and Jobs run what depends on
// time, and report to Overdue whatever was due and has not happened. Env is what the I/O of a feature may use.
//
// Runner drives the stored operations. It calls the pure functions of each operation.Kind when
// something has changed, executes the effects that they request, and stores the results.
//
// Errors fall into three classes. An error of a step or an effect is permanent: the operation is undone and
// fails. An error of the database is transient and is retried with backoff. After a write with an unknown
// outcome, nothing is decided until the engine has read the database back.
//
// Invariant: an effect is executed at most once, by the controller that stored the request for it. A snapshot
// that is taken after a restart or an outage would not have the data that the user meant, so such an operation
// fails instead.
package runtime

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/workqueue"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	// maxWorkers limits how many operations take a step or execute an effect at the same time.
	maxWorkers = 256
	// pruneKey is the key in the queue for deleting old records. That happens pruneDelay after an operation has
	// ended, and every pruneInterval.
	pruneKey      = "prune"
	pruneDelay    = 2 * time.Minute
	pruneInterval = time.Hour
	actor         = "controller"
)

// Effect executes an effect of the operation with the given ID. The context is canceled if the operation ends
// in the meantime.
type Effect func(ctx context.Context, id string) (operation.EffectResult, error)

// Config holds the dependencies of a Runner.
type Config struct {
	Engine *engine.Engine
	// Kind returns the kind with the given name.
	Kind    func(name string) (operation.Kind, bool)
	Effects map[model.Effect]Effect
	// Validate checks the change that follows an effect, as the API checks the change of a request.
	Validate func(*model.Tx) error
	Log      *slog.Logger
}

// Runner drives operations.
type Runner struct {
	cfg   Config
	queue *workqueue.Queue

	mu sync.Mutex
	// byResource holds the IDs of the running operations by resource key.
	byResource map[string]map[string]bool
	// requested holds the operations whose effect this controller has requested and not started yet.
	requested map[string]bool
	// executing holds the functions that cancel the effects in progress.
	executing map[string]context.CancelFunc
	followers map[string][]*Follower
	// started and stopped are set when Run is called and when it returns.
	started, stopped bool
}

// New returns a Runner. It registers a listener with the engine, so the engine must not be running yet.
func New(cfg Config) *Runner {
	r := &Runner{cfg: cfg, requested: map[string]bool{}, executing: map[string]context.CancelFunc{},
		followers: map[string][]*Follower{}}
	r.queue = workqueue.New(maxWorkers, r.process)
	r.onChange(nil, cfg.Engine.World(), model.Touched{All: true})
	cfg.Engine.Listen(r.onChange)
	return r
}

// Run drives operations until ctx is canceled.
func (r *Runner) Run(ctx context.Context) {
	r.mu.Lock()
	r.started = true
	r.mu.Unlock()
	r.queue.AddAfter(pruneKey, pruneDelay)
	r.queue.Run(ctx)
	r.stopFollowers()
}

// onChange queues the operations that a change may allow to proceed.
func (r *Runner) onChange(old, w *model.World, touched model.Touched) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if touched.All {
		r.byResource = map[string]map[string]bool{}
		for op := range w.Operations.All {
			if op.Running() || r.followers[op.ID] != nil {
				r.track(op)
			}
		}
	}
	for _, id := range touched.Operations {
		op, ok := w.Operations.Get(id)
		if !ok {
			continue
		}
		if before, existed := old.Operations.Get(id); op.Effect != "" && (!existed || before.Effect == "") {
			r.requested[id] = true
		}
		r.track(op)
	}
	keys := maps.Keys(touched.Definitions)
	if touched.Files || len(touched.DirectNodes) > 0 {
		keys = maps.Keys(r.byResource)
	}
	for key := range keys {
		for id := range r.byResource[key] {
			r.queue.Add(id)
		}
	}
}

// track queues an operation and updates the index. The caller must hold mu.
func (r *Runner) track(op *model.Operation) {
	r.queue.Add(op.ID)
	for _, name := range op.Resources {
		key := model.Key(name)
		if r.byResource[key] == nil {
			r.byResource[key] = map[string]bool{}
		}
		r.byResource[key][op.ID] = true
		if !op.Running() {
			delete(r.byResource[key], op.ID)
		}
		if len(r.byResource[key]) == 0 {
			delete(r.byResource, key)
		}
	}
	if op.Running() {
		return
	}
	delete(r.requested, op.ID)
	if cancel := r.executing[op.ID]; cancel != nil {
		cancel()
	}
	r.queue.AddAfter(pruneKey, pruneDelay)
}

func (r *Runner) process(ctx context.Context, id string) (again time.Duration, err error) {
	if id == pruneKey {
		_, err = r.cfg.Engine.DoIfChanges(ctx, "", func(tx *model.Tx) error { operation.Prune(tx); return nil })
		again = pruneInterval
	} else {
		again, err = r.advance(ctx, id)
		r.notify(id, err)
	}
	if err != nil && ctx.Err() == nil {
		r.cfg.Log.Warn("cannot advance an operation; retrying", "operation", id, "err", err)
	}
	return again, err
}

// advance executes the pending effect of an operation, if any, and takes the next step. It returns only
// transient errors.
func (r *Runner) advance(ctx context.Context, id string) (time.Duration, error) {
	if err := r.cfg.Engine.CheckResolved(); err != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.requested, id) // the requester gets an error, so the effect must not run later
		return 0, err
	}
	op, ok := r.cfg.Engine.World().Operations.Get(id)
	if !ok || !op.Running() {
		return 0, nil
	}
	kind, known := r.cfg.Kind(op.Kind)
	if !known {
		return 0, fmt.Errorf("this version does not support operations of kind %q", op.Kind)
	}
	if op.Effect == "" {
		return r.step(ctx, kind, id, func(tx *model.Tx, op *model.Operation) (time.Duration, error) {
			return kind.Step(tx, op, nil)
		})
	}
	result, effectErr := r.execute(ctx, op)
	// The result is stored even during a shutdown, because the effect cannot be repeated.
	ctx = context.WithoutCancel(ctx)
	again, err := r.step(ctx, kind, id, func(tx *model.Tx, _ *model.Operation) (time.Duration, error) {
		if effectErr != nil {
			return 0, effectErr
		}
		again, err := kind.Resume(tx, id, result)
		if err != nil {
			return 0, err
		}
		return again, r.cfg.Validate(tx)
	})
	if err != nil && !engine.MayBeStored(err) {
		// The step is not retried, so this error is the cause of the failure.
		return 0, r.abort(ctx, kind, id, err)
	}
	return again, err
}

// step commits one step of an operation that is still running. If the step fails, it aborts the operation.
func (r *Runner) step(
	ctx context.Context, kind operation.Kind, id string, f func(*model.Tx, *model.Operation) (time.Duration, error),
) (time.Duration, error) {
	// The engine may still run the transaction after ctx is canceled, so the variables are only read otherwise.
	var again time.Duration
	var stepErr error
	out, err := r.cfg.Engine.DoIfChanges(ctx, actor, func(tx *model.Tx) error {
		if op, ok := tx.Operations.Get(id); ok && op.Running() {
			again, stepErr = f(tx, op)
		}
		return stepErr
	})
	switch {
	case ctx.Err() != nil:
		return 0, ctx.Err()
	case stepErr != nil:
		return 0, r.abort(ctx, kind, id, stepErr)
	case err == nil:
		r.record(id, out)
	}
	return again, err
}

func (r *Runner) abort(ctx context.Context, kind operation.Kind, id string, cause error) error {
	r.cfg.Log.Warn("operation failed", "operation", id, "kind", kind.Name, "err", cause)
	_, err := r.cfg.Engine.Do(ctx, actor, func(tx *model.Tx) error {
		if op, ok := tx.Operations.Get(id); ok && op.Running() {
			operation.Update(tx, id, func(op *model.Operation) { op.Interrupted = errors.Is(cause, errInterrupted) })
			kind.Abort(tx, id, cause)
		}
		return nil
	})
	return err
}

// execute executes the pending effect of an operation, provided that this is the first attempt.
func (r *Runner) execute(ctx context.Context, op *model.Operation) (operation.EffectResult, error) {
	effectCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	r.mu.Lock()
	isFirstAttempt := r.requested[op.ID]
	delete(r.requested, op.ID)
	r.executing[op.ID] = cancel
	r.mu.Unlock()
	defer func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.executing, op.ID)
	}()
	if !isFirstAttempt {
		return operation.EffectResult{}, interruptedError(op)
	}
	result, err := r.cfg.Effects[op.Effect](effectCtx, op.ID)
	if err != nil && ctx.Err() != nil {
		err = interruptedError(op)
	}
	return result, err
}

var errInterrupted = errors.New("interrupted")

func interruptedError(op *model.Operation) error {
	return apierror.New(v1.FailUnknownError, "The %s of %s was interrupted.", op.Kind, op.Subject).
		Because("the controller stopped or lost its database while the snapshot was being taken").
		Fix("Repeat the command. No data was changed.").Wrap(errInterrupted)
}
