package crd

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

const (
	// patience is how long a change waits for an API server that does not answer.
	patience = 10 * time.Second
	// attempt is how long one request may take.
	attempt = 4 * time.Second
)

// errAgain means that something was in the way that is gone now.
var errAgain = errors.New("another write has just ended")

// change writes what f makes of the head. f may be called several times; its errors end it.
func (d *DB) change(ctx context.Context, f func(context.Context, *head) error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	mark := rand.Text()
	return d.fault(d.persist(ctx, func(ctx context.Context) error {
		have, known := d.head, d.head != nil
		d.head = nil // until it is known again
		if !known {
			var err error
			if have, err = d.readHead(ctx); err != nil {
				return err
			}
			if have.Mark == mark { // an earlier try was stored, and its answer was lost
				d.head = have
				return nil
			}
		}
		next := have.clone()
		if err := f(ctx, next); err != nil {
			if known && !passing(err) {
				return errAgain // somebody else may have written meanwhile
			}
			return err
		}
		next.Mark = mark
		if err := d.writeHead(ctx, next); err != nil {
			if is(err, conflict) {
				return errAgain
			}
			return err
		}
		d.head = next
		return nil
	}))
}

// persist runs f again and again while the API server does not answer. f must see for itself
// whether an earlier try was stored after all. store.ErrUnknownOutcome says that this is not known
// in the end.
func (d *DB) persist(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	sent := false
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		err := f(ctx)
		sent = sent || passing(err)
		if err == nil || !passing(err) && !errors.Is(err, errAgain) {
			return store.Outcome(err, sent)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return store.Outcome(err, sent)
		}
	}
}

// passing tells whether it may help to try again: nobody has answered, or not the API server's
// own word.
func passing(err error) bool {
	if r, ok := errors.AsType[*refusal](err); ok {
		return r.status >= http.StatusInternalServerError || r.status == http.StatusTooManyRequests
	}
	return errors.Is(err, errNoResponse)
}

func denied(err error) bool { return is(err, http.StatusForbidden) || is(err, http.StatusUnauthorized) }

const rights = "Let the controller's service account do everything with " + plural + "." + group + " in its namespace, and create customresourcedefinitions once."

func (d *DB) openFault(err error) error {
	if _, ok := apierror.As(err); ok {
		return err
	}
	f := apierror.New(v1.FailSQL, "The controller's database in Kubernetes cannot be used.").Because("%v", err).Wrap(err)
	if denied(err) {
		return f.Fix("%s", rights)
	}
	return f.Fix("See whether the API server at %s can be reached from here.", d.api.base)
}

// damaged reports objects that are missing from the database.
func (d *DB) damaged(cause string) error {
	return apierror.New(v1.FailSQL, "The controller's database in Kubernetes is damaged.").Because("%s", cause).
		Fix("Restore the objects of kind %s in namespace %s from a backup of Kubernetes. Or delete all of them "+
			"and run 'holdfast-controller db import' with a database backup.", kind, d.api.namespace)
}

// fault turns an error of a call into the port's errors and into what a user can act on.
func (d *DB) fault(err error) error {
	switch {
	case err == nil:
		return nil
	case is(err, http.StatusInsufficientStorage):
		return fmt.Errorf("%w: %w", store.ErrFull, err)
	case errors.Is(err, store.ErrUnknownOutcome), !passing(err) && !denied(err):
		return err
	}
	f := apierror.New(v1.FailSQL, "The controller's database does not take the change.").Because("Kubernetes: %v", err).Wrap(err)
	if denied(err) {
		return f.Fix("%s", rights)
	}
	return f.Fix("See to the API server at %s and repeat the command. Nothing was changed.", d.api.base).WithStatus(http.StatusServiceUnavailable)
}
