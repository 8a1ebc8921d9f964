package effects

import (
	"context"
	"errors"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/redact"
	"github.com/holdfast-storage/holdfast/internal/platform/workqueue"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// minAttempts keeps the downtime of a controller from using up the timeout of an outage.
const minAttempts = 5

// deferIfTemporary returns errRetryLater if err may resolve on its own, as when a remote is unreachable or
// the master passphrase has not been entered yet. Otherwise it returns err.
func (s *Runner) deferIfTemporary(ctx context.Context, t *model.Transfer, err error) error {
	w := s.cfg.Engine.World()
	_, unlocked := w.MasterKey()
	f, isAPIError := apierror.As(err)
	permanent := errors.Is(err, shipping.ErrPermanent) || errors.Is(err, shipping.ErrNotFound)
	temporary := !permanent && (!isAPIError || f.Err != nil)
	waiting := errors.Is(err, errRetryLater) || (!unlocked && w.WrappedKey() != nil)
	if waiting || (temporary && s.scheduleRetry(ctx, t, err)) {
		s.cfg.Log.Debug("backup work postponed", "res", t.Definition, "err", err)
		return errRetryLater
	}
	return err
}

// scheduleRetry stores a failed attempt in the operation of a transfer. It returns false if the remote has been
// failing for too long.
func (s *Runner) scheduleRetry(ctx context.Context, t *model.Transfer, cause error) bool {
	retry := model.Retry{Since: time.Now(), Phase: t.Phase}
	if earlier := backingup.RetryOf(s.cfg.Engine.World(), t); earlier != nil {
		retry = *earlier
	}
	retry.Attempts++
	if retry.Attempts >= minAttempts && time.Since(retry.Since) >= outageTimeout {
		return false
	}
	retry.Next = time.Now().Add(workqueue.Backoff(retry.Attempts))
	retry.Cause = string(redact.Text([]byte(cause.Error())))
	s.setRetry(ctx, t, &retry)
	return true
}

// setRetry stores the failures of a transfer. retry is nil after a successful attempt.
func (s *Runner) setRetry(ctx context.Context, t *model.Transfer, retry *model.Retry) {
	s.updateTransfer(ctx, t, func(tx *model.Tx, t *model.Transfer) error {
		if backingup.RetryOf(tx.World, t) != retry {
			operation.Update(tx, t.Operation, func(op *model.Operation) { op.Retry = retry })
		}
		return nil
	})
}

// isBackingOff reports whether a transfer is waiting for its next attempt. A wait that is longer than the backoff
// means that the clock was set back.
func (s *Runner) isBackingOff(t *model.Transfer) bool {
	retry := backingup.RetryOf(s.cfg.Engine.World(), t)
	return retry != nil && time.Until(retry.Next) > 0 && time.Until(retry.Next) <= workqueue.Backoff(retry.Attempts)
}
