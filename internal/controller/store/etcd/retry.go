package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/status"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// errRetry means that a conflict has been resolved and the operation should be retried.
var errRetry = errors.New("conflict with a concurrent write")

// retry calls f until the cluster responds. A response may be lost, so f must detect whether an earlier
// attempt was applied. If that remains unknown, retry returns store.ErrUnknownOutcome. The timeout grows with
// the number of requests that f makes.
func (d *DB) retry(ctx context.Context, requests int, f func(context.Context) error) error {
	extra := time.Duration(requests) * perRequestTimeout
	ctx, cancel := context.WithTimeout(ctx, retryTimeout+extra)
	defer cancel()
	unconfirmed := false
	for backoff := 20 * time.Millisecond; ; backoff = min(2*backoff, time.Second) {
		err := d.ensureConnected(ctx)
		if err == nil {
			if err = d.attempt(ctx, attemptTimeout+extra, f); err == nil {
				return nil
			}
			unconfirmed = unconfirmed || isUnconfirmed(err)
		}
		if errors.Is(err, errRetry) {
			continue
		}
		if !isRetryable(err) {
			return store.FinalError(err, unconfirmed)
		}
		select {
		case <-time.After(backoff):
		case <-ctx.Done():
			return store.FinalError(err, unconfirmed)
		}
	}
}

// isUnconfirmed reports whether a request may have been applied despite its error. That includes ErrNoSpace,
// because etcd applies the write that exceeds its quota.
func isUnconfirmed(err error) bool {
	if isRetryable(err) || errors.Is(err, context.Canceled) || errors.Is(err, rpctypes.ErrNoSpace) {
		return true
	}
	s, fromGRPC := status.FromError(err)
	return fromGRPC && slices.Contains([]codes.Code{codes.Canceled, codes.Internal, codes.Unknown}, s.Code())
}

// ensureConnected establishes a connection first, so that a write that was never sent can be distinguished
// from a write with an unknown outcome.
func (d *DB) ensureConnected(ctx context.Context) error {
	if c := d.client.ActiveConnection(); c != nil && c.GetState() == connectivity.Ready {
		return ctx.Err()
	}
	return d.attempt(ctx, attemptTimeout, func(ctx context.Context) error {
		_, err := d.client.Get(ctx, d.prefix+keyFormat)
		return err
	})
}

// attempt calls f once. It ends the attempt early if etcd elects another leader, because a request that was
// sent to the previous leader gets no response.
func (d *DB) attempt(ctx context.Context, timeout time.Duration, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if d.NextElection == nil {
		return f(ctx)
	}
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	elected := d.NextElection()
	go func() {
		select {
		case <-elected:
			abort(rpctypes.ErrLeaderChanged)
		case <-ctx.Done():
		}
	}()
	err := f(ctx)
	if err != nil && errors.Is(context.Cause(ctx), rpctypes.ErrLeaderChanged) {
		return rpctypes.ErrLeaderChanged
	}
	return err
}

func grpcCode(err error) codes.Code {
	if e, ok := errors.AsType[rpctypes.EtcdError](err); ok {
		return e.Code()
	}
	return status.Code(err)
}

// isRetryable reports whether retrying after err may succeed.
func isRetryable(err error) bool {
	// etcd has no error code for a write that it drops while it transfers its leadership.
	if errors.Is(err, context.DeadlineExceeded) || strings.HasSuffix(err.Error(), "raft proposal dropped") {
		return true
	}
	c := grpcCode(err)
	return c == codes.Unavailable || c == codes.DeadlineExceeded || errors.Is(err, rpctypes.ErrTooManyRequests)
}

// responseValue returns the value in the response to a single-key read, or "" if the key does not exist.
func responseValue(r *pb.ResponseOp) string {
	if kvs := r.GetResponseRange().GetKvs(); len(kvs) > 0 {
		return string(kvs[0].Value)
	}
	return ""
}

func (d *DB) openError(err error) error {
	if _, ok := apierror.As(err); ok {
		return err
	}
	apiErr := apierror.New(v1.FailSQL, "The controller's database in etcd at %s cannot be used.", d.hosts).
		Because("%v", err).Wrap(err)
	if isDenied(err) {
		return apiErr.Fix("Correct db.user and db.password, and allow this user to read and write the keys under %s.",
			d.prefix)
	}
	if d.hosts == thisHost {
		return apiErr.Fix("A majority of the controllers must be running and able to reach each other; " +
			"see 'holdfast-controller member list'.")
	}
	return apiErr.Fix("Check that etcd is running and reachable from this host, " +
		"and that db.connection_url has the form " +
		"etcd://HOST:2379,HOST:2379. A majority of the etcd members must be running.")
}

func isDenied(err error) bool {
	c := grpcCode(err)
	deniedByCode := c == codes.PermissionDenied || c == codes.Unauthenticated
	return deniedByCode || errors.Is(err, rpctypes.ErrAuthFailed) || errors.Is(err, rpctypes.ErrUserEmpty)
}

// translateError converts a client error to an error of package store, or to an error that the user can act
// on.
func (d *DB) translateError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, rpctypes.ErrNoSpace):
		return fmt.Errorf("%w: %w", store.ErrFull, err)
	case errors.Is(err, store.ErrUnknownOutcome), !isRetryable(err) && !isDenied(err):
		return err
	}
	apiErr := apierror.New(v1.FailSQL, "The change cannot be written to the controller's database.").
		Because("etcd: %v", err).Wrap(err)
	if isDenied(err) {
		return apiErr.Fix("Allow the user db.user to read and write the keys under %s.", d.prefix)
	}
	return apiErr.Fix("Check etcd at %s and run the command again; a majority of its members must be running. "+
		"Nothing was changed.", d.hosts).WithStatus(503)
}
