package server

import (
	"context"
	"errors"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-storage/holdfast/internal/controller/feature/access"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/workqueue"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// unlock enters the master passphrase from the configuration. A failure is not fatal: everything except encrypted
// volumes works. For the same reason, the API does not wait for a key server.
func (c *Controller) unlock(ctx context.Context, g *errgroup.Group) {
	isFixed := c.cfg.MasterPassphrase != ""
	if isFixed {
		c.recordUnlock(ctx, c.trySource(ctx))
	}
	if isFixed || c.cfg.FetchPassphrase != nil {
		g.Go(func() error { c.watchSource(ctx); return nil })
	}
}

func (c *Controller) readSource(ctx context.Context) (string, error) {
	if c.cfg.MasterPassphrase != "" {
		return c.cfg.MasterPassphrase, nil
	}
	return c.cfg.FetchPassphrase(ctx)
}

// watchSource tries the source until it works, since a key server may start later than the controller. It tries
// again whenever the passphrase changes, so that an outdated source is reported before the next restart needs it.
func (c *Controller) watchSource(ctx context.Context) {
	isFixed := c.cfg.MasterPassphrase != ""
	tried, failures := wrappedKey(c.eng.World()), 0
	hasChanged := func(w *model.World) bool { return wrappedKey(w) != tried }
	if isFixed {
		_ = c.eng.Await(ctx, hasChanged) // unlock has made the first attempt; the loop checks ctx
	}
	for ctx.Err() == nil {
		tried = wrappedKey(c.eng.World())
		err := c.trySource(ctx)
		c.recordUnlock(ctx, err)
		if err == nil || isFixed {
			failures = 0
			_ = c.eng.Await(ctx, hasChanged) // the loop checks ctx
			continue
		}
		failures++
		pause, cancel := context.WithTimeout(ctx, workqueue.Backoff(failures))
		_ = c.eng.Await(pause, hasChanged) // either outcome calls for another attempt
		cancel()
	}
}

func wrappedKey(w *model.World) masterkey.Record {
	if r := w.WrappedKey(); r != nil {
		return *r
	}
	return masterkey.Record{}
}

// trySource enters the source's passphrase, or only checks it if the master key is unlocked.
func (c *Controller) trySource(ctx context.Context) error {
	passphrase, err := c.readSource(ctx)
	if err != nil {
		return err
	}
	w := c.eng.World()
	if _, unlocked := w.MasterKey(); unlocked {
		err = access.CheckConfiguredPassphrase(w, passphrase)
	} else {
		err = c.enterPassphrase(ctx, passphrase)
	}
	if refusal, ok := errors.AsType[*apierror.Error](err); ok && refusal.Cause != "" {
		return errors.New(refusal.Cause)
	}
	return err
}

func (c *Controller) enterPassphrase(ctx context.Context, passphrase string) error {
	_, err := c.eng.Do(ctx, "configured passphrase", func(tx *model.Tx) error {
		return access.ApplyConfiguredPassphrase(tx, passphrase)
	})
	if err == nil {
		c.cfg.Log.Info("entered the configured master passphrase")
	}
	return err
}

// recordUnlock stores the outcome of an attempt for the alert, and logs a new failure.
func (c *Controller) recordUnlock(ctx context.Context, failure error) {
	reason := ""
	if failure != nil {
		reason = failure.Error()
	}
	if ctx.Err() != nil || reason == c.eng.World().ControllerStatus().UnlockError {
		return
	}
	if failure != nil {
		c.cfg.Log.Error("the configured master passphrase does not unlock encrypted volumes", "err", failure)
	}
	_, err := c.eng.Do(ctx, "configured passphrase", func(tx *model.Tx) error {
		tx.SetUnlockError(reason)
		return nil
	})
	if err != nil && ctx.Err() == nil {
		c.cfg.Log.Error("failed to record the outcome of the unlock", "err", err)
	}
}
