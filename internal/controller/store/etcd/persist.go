package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/status"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// errAgain means that something was in the way that is gone now.
var errAgain = errors.New("another write has just ended")

// persist runs f again and again while the cluster does not answer. f must see for itself
// whether an earlier try was stored after all: the answer may have been lost.
// store.ErrUnknownOutcome says that this is not known in the end. A write of many requests
// has more time.
func (d *DB) persist(ctx context.Context, requests int, f func(context.Context) error) error {
	more := time.Duration(requests) * perRequest
	ctx, cancel := context.WithTimeout(ctx, patience+more)
	defer cancel()
	sent := false
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		err := d.reach(ctx)
		if err == nil {
			if err = once(ctx, attempt+more, f); err == nil {
				return nil
			}
			sent = sent || unconfirmed(err)
		}
		if errors.Is(err, errAgain) {
			continue
		}
		if !passing(err) {
			return store.Outcome(err, sent)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return store.Outcome(err, sent)
		}
	}
}

// unconfirmed reports whether a request may have been applied despite its error. That includes
// ErrNoSpace, because etcd applies the write that exceeds its quota.
func unconfirmed(err error) bool {
	if passing(err) || errors.Is(err, context.Canceled) || errors.Is(err, rpctypes.ErrNoSpace) {
		return true
	}
	s, fromGRPC := status.FromError(err)
	return fromGRPC && slices.Contains([]codes.Code{codes.Canceled, codes.Internal, codes.Unknown}, s.Code())
}

// reach makes sure of a connection, so that an error after it can be told from one that has
// kept the write from being sent.
func (d *DB) reach(ctx context.Context) error {
	if c := d.client.ActiveConnection(); c != nil && c.GetState() == connectivity.Ready {
		return ctx.Err()
	}
	return once(ctx, attempt, func(ctx context.Context) error {
		_, err := d.client.Get(ctx, d.prefix+keyFormat)
		return err
	})
}

func once(ctx context.Context, limit time.Duration, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return f(ctx)
}

func code(err error) codes.Code {
	if e, ok := errors.AsType[rpctypes.EtcdError](err); ok {
		return e.Code()
	}
	return status.Code(err)
}

// passing tells whether it may help to try again.
func passing(err error) bool {
	if errors.Is(err, context.DeadlineExceeded) {
		return true
	}
	c := code(err)
	return c == codes.Unavailable || c == codes.DeadlineExceeded || errors.Is(err, rpctypes.ErrTooManyRequests)
}

// value is what an answer to reading one key holds; empty if there is none.
func value(r *pb.ResponseOp) string {
	if kvs := r.GetResponseRange().GetKvs(); len(kvs) > 0 {
		return string(kvs[0].Value)
	}
	return ""
}

func (d *DB) openFault(err error) error {
	if _, ok := apierror.As(err); ok {
		return err
	}
	f := apierror.New(v1.FailSQL, "The controller's database in etcd at %s cannot be used.", d.where).Because("%v", err).Wrap(err)
	if denied(err) {
		return f.Fix("Correct db.user and db.password, and let this user read and write the keys below %s.", d.prefix)
	}
	if d.where == thisHost {
		return f.Fix("More than half of the controllers must run and reach each other; 'holdfast-controller member list' shows them.")
	}
	return f.Fix("See whether etcd runs and can be reached from here, and whether db.connection_url is right: etcd://HOST:2379,HOST:2379. A cluster needs more than half of its members.")
}

func denied(err error) bool {
	c := code(err)
	return c == codes.PermissionDenied || c == codes.Unauthenticated || errors.Is(err, rpctypes.ErrAuthFailed) || errors.Is(err, rpctypes.ErrUserEmpty)
}

// fault turns an error of a call into the port's errors and into what a user can act on.
func (d *DB) fault(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, rpctypes.ErrNoSpace):
		return fmt.Errorf("%w: %w", store.ErrFull, err)
	case errors.Is(err, store.ErrUnknownOutcome), !passing(err) && !denied(err):
		return err
	}
	f := apierror.New(v1.FailSQL, "The controller's database does not take the change.").Because("etcd: %v", err).Wrap(err)
	if denied(err) {
		return f.Fix("Let the user db.user read and write the keys below %s.", d.prefix)
	}
	return f.Fix("See to etcd at %s and repeat the command; more than half of its members must run. Nothing was changed.", d.where).WithStatus(503)
}
