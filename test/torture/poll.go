package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"
)

// violation is a broken guarantee of the cluster. Unlike other errors, it is never retried.
type violation struct{ error }

func newViolation(format string, args ...any) error { return violation{fmt.Errorf(format, args...)} }

func isViolation(err error) bool { return errors.As(err, new(violation)) }

// await polls until check returns nil. A violation or the timeout ends it with a violation.
func (r *run) await(ctx context.Context, what string, check func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	var last error
	for {
		err := check(ctx)
		if err == nil || isViolation(err) {
			return err
		}
		if last == nil || ctx.Err() == nil {
			last = err
		}
		if sleep(ctx, r.interval()) != nil {
			return newViolation("%s: timed out after %s: %w", what, r.Timeout, last)
		}
	}
}

// interval is the time between two polls; slower testbeds are polled less often.
func (r *run) interval() time.Duration { return r.Timeout / 1000 }

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

func pick[T any](random *rand.Rand, from []T) T { return from[random.IntN(len(from))] }

// deck deals items in random order, and each of them once before any is repeated, so that even a
// short run covers them evenly.
type deck[T any] struct{ left []T }

func (d *deck[T]) deal(random *rand.Rand, all []T) T {
	if len(d.left) == 0 {
		for _, i := range random.Perm(len(all)) {
			d.left = append(d.left, all[i])
		}
	}
	next := d.left[0]
	d.left = d.left[1:]
	return next
}
