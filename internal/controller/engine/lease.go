package engine

import (
	"context"
	"errors"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// keepLease renews the lease, also while a change waits for the database. A lease that has run
// out is left to the writer: another controller may have come and gone meanwhile, and nothing
// may be written on what this one remembers.
func (e *Engine) keepLease(ctx context.Context, lapsed chan<- struct{}) {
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
			e.lead(ctx, now)
		}
		if now.Before(e.lease.Load().Until) && !e.outdated() {
			continue
		}
		select {
		case lapsed <- struct{}{}:
		default:
		}
	}
}

// retake takes up a lease again that had run out.
func (e *Engine) retake(ctx context.Context) {
	if now := e.cfg.Now(); !now.Before(e.lease.Load().Until) {
		e.lead(ctx, now)
	}
	if e.loaded.Load() != e.Epoch() {
		e.cfg.Log.Warn("the lease had run out and was taken again", "epoch", e.Epoch())
	}
	if e.outdated() && !e.deposed.Load() {
		e.reload(ctx)
	}
}

// lead asks for the lease.
func (e *Engine) lead(ctx context.Context, now time.Time) {
	if e.deposed.Load() {
		// Its state is of the past: with the lease it would only keep others away.
		return
	}
	ctx, cancel := context.WithTimeout(ctx, e.cfg.LeaseTTL)
	defer cancel()
	lease, err := e.cfg.Store.Lead(ctx, e.cfg.Holder, now, e.cfg.LeaseTTL)
	e.unwritten.Store(nil)
	switch {
	case err == nil:
		e.lease.Store(&lease)
	case errors.Is(err, store.ErrHeld), errors.Is(err, store.ErrDeposed):
		e.depose()
		e.cfg.Log.Error("another controller has taken over this database; this one changes nothing any more")
	case ctx.Err() == nil || !errors.Is(ctx.Err(), context.Canceled):
		e.unwritten.Store(&err)
		e.cfg.Log.Error("renew the lease on the database", "err", err)
	}
}

// depose notes that another controller has taken over.
func (e *Engine) depose() {
	if e.deposed.CompareAndSwap(false, true) {
		close(e.lostLease)
	}
}
