package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/holdfast-storage/holdfast/client"
)

// Limits for each worker, which keep the pools from filling up and the checkpoints short.
const (
	maxResources = 2
	maxSnapshots = 3
	maxBackups   = 2
	maxBlocks    = 12 * blocksPerMiB
)

// worker runs operations sequentially on its own resources, so that it always knows their content.
type worker struct {
	*run
	id        int
	random    *rand.Rand
	deck      deck[operation]
	serial    int
	hasCopied bool
	resources []*resource
	backups   []*backup
}

// operation changes a resource and the model, and verifies the result.
type operation func(*worker, context.Context, *resource) error

func operations() []operation {
	return []operation{
		(*worker).replace, (*worker).resize, (*worker).apply, (*worker).clone, (*worker).copy,
		(*worker).restore, (*worker).undelete,
		(*worker).snapshot, (*worker).snapshot, (*worker).rollBack, (*worker).rollBack,
		(*worker).backUp, (*worker).backUp,
	}
}

func (w *worker) work(ctx context.Context, end time.Time) error {
	for time.Now().Before(end) {
		if err := w.step(ctx); err != nil {
			return fmt.Errorf("worker %d: %w", w.id, err)
		}
	}
	return nil
}

func (w *worker) step(ctx context.Context) error {
	// A slow host completes few operations in a run, so a copy is not left to chance.
	if len(w.resources) > 0 && !w.hasCopied {
		w.hasCopied = true
		if err := w.overwrite(ctx, w.resources[0]); err != nil {
			return err
		}
		return w.copy(ctx, w.resources[0])
	}
	if len(w.resources) < maxResources {
		return w.create(ctx)
	}
	res := pick(w.random, w.resources)
	if err := w.overwrite(ctx, res); err != nil {
		return err
	}
	return w.deck.deal(w.random, operations())(w, ctx, res)
}

// newName returns a name that was never used, so that no attempt can see the result of another.
func (w *worker) newName(kind string) string {
	w.serial++
	return fmt.Sprintf("w%d%s%d", w.id, kind, w.serial)
}

// newWrite returns a write of at most a number of blocks at a random position.
func (w *worker) newWrite(res *resource, maxBlocks int) write {
	w.serial++
	volume := w.random.IntN(len(res.data))
	blocks := 1 + w.random.IntN(maxBlocks)
	first := w.random.IntN(len(res.data[volume]) - blocks + 1)
	return write{volume, first, blocks, stamp(w.id<<32 | w.serial)}
}

func (w *worker) overwrite(ctx context.Context, res *resource) error {
	return w.write(ctx, res, w.newWrite(res, blocksPerMiB), false, w.random.Int())
}

// attempt is one try of an operation. It calls request once, and returns nil if the operation took effect.
type attempt func(request requester) error

// requester sends a request, with the option that says whether to wait.
type requester func(call func(context.Context, client.Option) error) error

// errNotApplicable ends an operation that cannot succeed in the resource's current state.
var errNotApplicable = errors.New("not applicable")

// do repeats an operation until it takes effect. Each request randomly waits for the nodes or not.
// After a failed request the active fault has ended, so that the attempt can read the outcome back.
func (w *worker) do(ctx context.Context, kind, subject string, try attempt) error {
	request := func(call func(context.Context, client.Option) error) error {
		wait := w.random.IntN(2) == 0
		w.logf("worker %d: %s %s (wait=%t)", w.id, kind, subject, wait)
		callCtx, cancel := context.WithTimeout(ctx, w.Timeout)
		defer cancel()
		err := call(callCtx, client.Wait(wait))
		if err == nil {
			return nil
		}
		w.logf("worker %d: %s %s failed: %s", w.id, kind, subject, detailedMessage(err))
		w.count("requests that failed", 1)
		return errors.Join(err, w.faults.awaitHealed(ctx))
	}
	for end := time.Now().Add(2 * w.Timeout); ; {
		err := try(request)
		switch {
		case err == nil:
			w.count("operation: "+kind, 1)
			return nil
		case errors.Is(err, errNotApplicable):
			return nil
		case isViolation(err) || ctx.Err() != nil:
			return fmt.Errorf("%s %s: %w", kind, subject, err)
		case time.Now().After(end):
			return newViolation("%s %s never succeeds: %s", kind, subject, detailedMessage(err))
		case errors.Is(err, errShownAsFailed):
			w.logf("worker %d: %s %s: %v", w.id, kind, subject, err)
			w.count("operations shown as failed", 1)
			if err := w.faults.awaitHealed(ctx); err != nil {
				return err
			}
		}
	}
}

// detailedMessage returns an error's text, with the cause and the correction if the API sent them.
func detailedMessage(err error) string {
	if api, ok := errors.AsType[*client.APIError](err); ok {
		return api.Detailed()
	}
	return err.Error()
}

// errorOf drops the reply of a request.
func errorOf[T any](_ T, err error) error { return err }
