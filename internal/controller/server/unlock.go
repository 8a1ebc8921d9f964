package server

import (
	"context"
	"errors"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-storage/holdfast/internal/controller/feature/access"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/workqueue"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// unlock enters the master passphrase from the configuration. A failure is not fatal: everything except encrypted
// volumes works. For the same reason, the API does not wait for a key server.
func (c *Controller) unlock(ctx context.Context, g *errgroup.Group) {
	switch {
	case c.cfg.MasterPassphrase != "":
		c.recordUnlock(ctx, c.enterPassphrase(ctx, c.cfg.MasterPassphrase))
	case c.cfg.FetchPassphrase != nil:
		g.Go(func() error { c.fetchUntilUnlocked(ctx); return nil })
	}
}

// fetchUntilUnlocked also ends when a user enters the passphrase. After a power failure, the key server may well
// start later than the controller.
func (c *Controller) fetchUntilUnlocked(ctx context.Context) {
	for failures := 1; ctx.Err() == nil && !isUnlocked(c.eng.World()); failures++ {
		passphrase, err := c.cfg.FetchPassphrase(ctx)
		if err == nil {
			err = c.enterPassphrase(ctx, passphrase)
		}
		c.recordUnlock(ctx, err)
		pause, cancel := context.WithTimeout(ctx, workqueue.Backoff(failures))
		_ = c.eng.Await(pause, isUnlocked) // the loop checks both outcomes
		cancel()
	}
}

func isUnlocked(w *model.World) bool {
	_, unlocked := w.MasterKey()
	return unlocked
}

func (c *Controller) enterPassphrase(ctx context.Context, passphrase string) error {
	_, err := c.eng.Do(ctx, "configured passphrase", func(tx *model.Tx) error {
		return access.ApplyConfiguredPassphrase(tx, passphrase)
	})
	if refusal, ok := errors.AsType[*apierror.Error](err); ok && refusal.Cause != "" {
		return errors.New(refusal.Cause)
	}
	return err
}

// recordUnlock logs the outcome of an attempt, unless it repeats the previous failure, and stores it for the alert.
func (c *Controller) recordUnlock(ctx context.Context, failure error) {
	reason := ""
	switch {
	case ctx.Err() != nil:
		return
	case failure == nil:
		c.cfg.Log.Info("entered the configured master passphrase")
	default:
		reason = failure.Error()
	}
	if reason == c.eng.World().ControllerStatus().UnlockError {
		return
	}
	if failure != nil {
		c.cfg.Log.Error("the configured master passphrase was not entered; encrypted volumes stay locked",
			"err", failure)
	}
	_, err := c.eng.Do(ctx, "configured passphrase", func(tx *model.Tx) error {
		tx.SetUnlockError(reason)
		return nil
	})
	if err != nil && ctx.Err() == nil {
		c.cfg.Log.Error("failed to record the outcome of the unlock", "err", err)
	}
}
