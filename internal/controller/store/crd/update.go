package crd

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

const (
	// retryTimeout is how long a write waits for an unresponsive API server.
	retryTimeout = 10 * time.Second
	// attemptTimeout limits how long a connection attempt may take.
	attemptTimeout = 4 * time.Second
)

// errRetry means that a conflict has been resolved and the operation should be retried.
var errRetry = errors.New("conflict with a concurrent write")

// updateHead applies f to the head and writes the result. f may be called several times. An error from f
// aborts the update.
func (d *DB) updateHead(ctx context.Context, f func(context.Context, *head) error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	writeID := rand.Text()
	return d.translateError(d.retry(ctx, func(ctx context.Context) error {
		current, cached := d.head, d.head != nil
		d.head = nil // unknown until the write is confirmed
		if !cached {
			var err error
			if current, err = d.readHead(ctx); err != nil {
				return err
			}
			if current.WriteID == writeID { // an earlier attempt was applied, but its response was lost
				d.head = current
				return nil
			}
		}
		next := current.clone()
		if err := f(ctx, next); err != nil {
			if cached && !isRetryable(err) {
				return errRetry // the cached head may be stale
			}
			return err
		}
		next.WriteID = writeID
		if err := d.writeHead(ctx, next); err != nil {
			if hasStatus(err, conflict) {
				return errRetry
			}
			return err
		}
		d.head = next
		return nil
	}))
}

// retry calls f until the API server responds. f must detect whether an earlier attempt was applied. If that
// remains unknown, retry returns store.ErrUnknownOutcome.
func (d *DB) retry(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, retryTimeout)
	defer cancel()
	unconfirmed := false
	for backoff := 20 * time.Millisecond; ; backoff = min(2*backoff, time.Second) {
		err := f(ctx)
		unconfirmed = unconfirmed || isRetryable(err)
		if err == nil || (!isRetryable(err) && !errors.Is(err, errRetry)) {
			return store.FinalError(err, unconfirmed)
		}
		select {
		case <-time.After(backoff):
		case <-ctx.Done():
			return store.FinalError(err, unconfirmed)
		}
	}
}

// isRetryable reports whether retrying after err may succeed. That is the case if there was no complete
// response, or if the response is a server error or rate limit.
func isRetryable(err error) bool {
	if r, ok := errors.AsType[*statusError](err); ok {
		return r.status >= http.StatusInternalServerError || r.status == http.StatusTooManyRequests
	}
	return errors.Is(err, errNoResponse)
}

func isDenied(err error) bool {
	return hasStatus(err, http.StatusForbidden) || hasStatus(err, http.StatusUnauthorized)
}

const permissionHint = "Grant the controller's service account full access to " + plural + "." + group +
	" in its namespace, and permission to create customresourcedefinitions once."

func (d *DB) openError(err error) error {
	if _, ok := apierror.As(err); ok {
		return err
	}
	apiErr := apierror.New(v1.FailSQL, "The controller's database in Kubernetes cannot be used.").
		Because("%v", err).Wrap(err)
	if isDenied(err) {
		return apiErr.Fix("%s", permissionHint)
	}
	return apiErr.Fix("Check that the API server at %s is reachable from this host.", d.api.baseURL)
}

// damagedError returns the error for objects that are missing from the database.
func (d *DB) damagedError(cause string) error {
	return apierror.New(v1.FailSQL, "The controller's database in Kubernetes is damaged.").Because("%s", cause).
		Fix("Restore the objects of kind %s in namespace %s from a Kubernetes backup. Alternatively, "+
			"delete all of them and run 'holdfast-controller db import' with a database backup.", kind, d.api.namespace)
}

// translateError converts a request error to an error of package store, or to an error that the user can act
// on.
func (d *DB) translateError(err error) error {
	switch {
	case err == nil:
		return nil
	case hasStatus(err, http.StatusInsufficientStorage):
		return fmt.Errorf("%w: %w", store.ErrFull, err)
	case errors.Is(err, store.ErrUnknownOutcome), !isRetryable(err) && !isDenied(err):
		return err
	}
	apiErr := apierror.New(v1.FailSQL, "The change cannot be written to the controller's database.").
		Because("Kubernetes: %v", err).Wrap(err)
	if isDenied(err) {
		return apiErr.Fix("%s", permissionHint)
	}
	return apiErr.Fix("Check the API server at %s and run the command again. Nothing was changed.",
		d.api.baseURL).WithStatus(http.StatusServiceUnavailable)
}
