package engine

import (
	"context"
	"errors"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// renewLease renews the lease periodically, even while a change is waiting for the database. If the lease has
// expired, it signals the writer goroutine instead: another controller may have led in the meantime, so the
// state must be reloaded before anything is written.
func (e *Engine) renewLease(ctx context.Context, expired chan<- struct{}) {
	renew := time.NewTicker(e.cfg.LeaseTTL / 3)
	defer renew.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-renew.C:
		}
		now := e.cfg.Now()
		if now.Before(e.lease.Load().Until) {
			e.requestLease(ctx, now)
		}
		if now.Before(e.lease.Load().Until) && !e.needsReload() {
			continue
		}
		select {
		case expired <- struct{}{}:
		default:
		}
	}
}

// reacquire acquires an expired lease again and reloads the state if it may be stale.
func (e *Engine) reacquire(ctx context.Context) {
	if now := e.cfg.Now(); !now.Before(e.lease.Load().Until) {
		e.requestLease(ctx, now)
	}
	if e.loadedEpoch.Load() != e.Epoch() {
		e.cfg.Log.Warn("reacquired the database lease after it had expired", "epoch", e.Epoch())
	}
	if e.needsReload() && !e.deposed.Load() {
		e.reload(ctx)
	}
}

// requestLease acquires or renews the lease.
func (e *Engine) requestLease(ctx context.Context, now time.Time) {
	if e.deposed.Load() {
		// A deposed controller has stale state. Holding the lease would only block other controllers.
		return
	}
	ctx, cancel := context.WithTimeout(ctx, e.cfg.LeaseTTL)
	defer cancel()
	lease, err := e.cfg.Store.Lead(ctx, e.cfg.Holder, now, e.cfg.LeaseTTL)
	e.renewErr.Store(nil)
	switch {
	case err == nil:
		e.lease.Store(&lease)
	case errors.Is(err, store.ErrLeaseHeld), errors.Is(err, store.ErrDeposed):
		e.depose()
		e.cfg.Log.Error("another controller has taken over the database; this controller no longer makes changes")
	case ctx.Err() == nil || !errors.Is(ctx.Err(), context.Canceled):
		e.renewErr.Store(&err)
		e.cfg.Log.Error("failed to renew the database lease", "err", err)
	}
}

// depose records that another controller has taken over.
func (e *Engine) depose() {
	if e.deposed.CompareAndSwap(false, true) {
		close(e.lostLease)
	}
}
