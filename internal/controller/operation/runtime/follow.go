package runtime

import (
	"context"
	"slices"
	"sync"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Follower lets the requester of an operation wait until the operation ends or continues in the background.
type Follower struct {
	runner *Runner
	id     string
	// effectDone is closed when the operation has no pending effect, and done when the wait is over.
	effectDone, done chan struct{}
	closeEffectDone  func()

	// The following fields are guarded by the runner's mutex.
	// waiting is set by Wait. Before that, the state may not include the requester's transaction yet.
	waiting bool
	report  Report
	err     error
}

// Report describes the steps that an operation took while it was followed.
type Report struct {
	// Notes holds the messages of all steps.
	Notes []v1.ApiCallRc
	// Last is the last step that changed something. Its World is nil if there was none.
	Last engine.Outcome
	// TimedOut is set if the wait ended early.
	TimedOut bool
}

// Follow starts to follow an operation. So that no step is missed, it must be called in the transaction that
// starts the operation. The caller must call Stop.
func (r *Runner) Follow(id string) *Follower {
	f := &Follower{runner: r, id: id, effectDone: make(chan struct{}), done: make(chan struct{})}
	f.closeEffectDone = sync.OnceFunc(func() { close(f.effectDone) })
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopped {
		f.finish(pendingError(id, "the controller is stopping"))
	} else {
		r.followers[id] = append(r.followers[id], f)
	}
	return f
}

// Stop releases a follower, which may be nil. The operation continues.
func (f *Follower) Stop() {
	if f == nil {
		return
	}
	r := f.runner
	r.mu.Lock()
	defer r.mu.Unlock()
	r.followers[f.id] = slices.DeleteFunc(r.followers[f.id], func(o *Follower) bool { return o == f })
	if len(r.followers[f.id]) == 0 {
		delete(r.followers, f.id)
	}
}

// Wait waits for the operation's effect until ctx is canceled, and for its other steps until timeout is closed.
// It returns an error if the operation has failed, or if its result is not known.
func (f *Follower) Wait(ctx context.Context, timeout <-chan struct{}) (Report, error) {
	f.runner.mu.Lock()
	f.waiting = true
	if op, ok := f.runner.cfg.Engine.World().Operations.Get(f.id); ok && op.Effect == "" && !f.runner.started {
		f.closeEffectDone() // in safe mode, nothing else would
	}
	f.runner.mu.Unlock()
	f.runner.queue.Add(f.id)
	select {
	case <-f.effectDone:
	case <-ctx.Done():
		return Report{}, ctx.Err()
	}
	select {
	case <-f.done:
	case <-timeout:
	}
	f.runner.mu.Lock()
	defer f.runner.mu.Unlock()
	f.report.TimedOut = slices.Contains(f.runner.followers[f.id], f)
	return f.report, f.err
}

func (f *Follower) finish(err error) {
	f.err = err
	close(f.done)
	f.closeEffectDone()
}

// Execute commits a transaction that returns the ID of an operation that it has started, and waits like
// Follower.Wait. started reports whether the operation may have been stored.
func (r *Runner) Execute(
	ctx context.Context, actor string, start func(*model.Tx) (string, error),
) (started bool, err error) {
	var f *Follower
	defer func() { f.Stop() }()
	_, err = r.cfg.Engine.Do(context.WithoutCancel(ctx), actor, func(tx *model.Tx) error {
		f.Stop() // the engine may evaluate a transaction twice
		id, err := start(tx)
		f = r.Follow(id)
		return err
	})
	if err != nil {
		return engine.MayBeStored(err), err
	}
	_, err = f.Wait(ctx, ctx.Done())
	return true, err
}

// record passes a step to the followers of an operation.
func (r *Runner) record(id string, out engine.Outcome) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, f := range r.followers[id] {
		if out.World != nil {
			f.report.Notes, f.report.Last = append(f.report.Notes, out.Notes...), out
		}
	}
}

// notify releases the followers of an operation if they have nothing left to wait for. transientErr is the
// error of the last attempt to advance it.
func (r *Runner) notify(id string, transientErr error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	op, ok := r.cfg.Engine.World().Operations.Get(id)
	var err error
	isOver := true
	switch {
	case transientErr != nil:
		err = pendingError(id, "its progress cannot be stored: "+transientErr.Error())
	case !ok:
		return
	case !op.Running():
		err = operation.ErrorOf(op)
	case op.Effect != "":
		return
	default:
		isOver = op.Background
	}
	r.followers[id] = slices.DeleteFunc(r.followers[id], func(f *Follower) bool {
		if !f.waiting {
			return false
		}
		if isOver {
			f.finish(err)
		}
		f.closeEffectDone()
		return isOver
	})
	if len(r.followers[id]) == 0 {
		delete(r.followers, id)
	}
}

func (r *Runner) stopFollowers() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stopped = true
	for id, followers := range r.followers {
		for _, f := range followers {
			f.finish(pendingError(id, "the controller is stopping"))
		}
	}
	clear(r.followers)
}

func pendingError(id, cause string) error {
	return apierror.New(v1.FailUnknownError, "The result of the operation is not known yet.").Because("%s", cause).
		Fix("Check it with 'operation wait %s'.", id).Ref(v1.RefOperation, id)
}
