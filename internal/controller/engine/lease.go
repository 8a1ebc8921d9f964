package engine

import (
	"context"
	"errors"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

const (
	// RenewalsPerTTL is how often the lease is renewed within its TTL.
	RenewalsPerTTL = 4
	// LeaseGrace is how long after its expiry a lease is still expected to be renewed. Meanwhile, requests and
	// satellite sessions wait instead of failing.
	LeaseGrace = 3 * time.Second
	// leasePollInterval is how often AwaitLease checks the lease.
	leasePollInterval = 20 * time.Millisecond
)

// startRenewing renews the lease in the background, even while a change is waiting for the database. It signals
// outdated, which may be nil, while the state must be reloaded. The function stop waits for a renewal in
// progress, which could otherwise reacquire the lease after it is released.
func (e *Engine) startRenewing(ctx context.Context, outdated chan<- struct{}) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for e.awaitRenewalTime(ctx) {
			e.renewLease(ctx)
			if !e.needsReload() {
				continue
			}
			select {
			case outdated <- struct{}{}:
			default:
			}
		}
	}()
	return func() { cancel(); <-done }
}

// awaitRenewalTime waits until the next renewal is due. It returns false if there will be none. A deposed
// controller has stale state, and would only block other controllers by holding the lease.
func (e *Engine) awaitRenewalTime(ctx context.Context) bool {
	interval := e.cfg.LeaseTTL / RenewalsPerTTL
	age := e.cfg.LeaseTTL - e.Lease().Until.Sub(e.cfg.Now())
	select {
	case <-ctx.Done():
		return false
	case <-e.lostLease:
		return false
	case <-time.After(min(max(interval-age, interval/4), interval)):
		return true
	}
}

func (e *Engine) renewLease(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, e.cfg.LeaseTTL)
	defer cancel()
	old := e.Lease()
	lease, err := e.requestLease(ctx, old)
	switch {
	case err == nil:
		e.lease.Store(&lease)
		e.renewErr.Store(nil)
		if now := e.cfg.Now(); !now.Before(old.Until) {
			e.cfg.Log.Warn("renewed the database lease after it had expired", "late", now.Sub(old.Until),
				"epoch", lease.Epoch)
		}
	case errors.Is(err, store.ErrLeaseHeld), errors.Is(err, store.ErrDeposed):
		e.depose()
		e.cfg.Log.Error("another controller has taken over the database; this controller no longer makes changes")
	case errors.Is(ctx.Err(), context.Canceled): // the controller is stopping
	default:
		if last := e.renewErr.Swap(&err); last == nil || (*last).Error() != err.Error() {
			e.cfg.Log.Error("failed to renew the database lease", "err", err)
		}
	}
}

func (e *Engine) requestLease(ctx context.Context, held store.Lease) (store.Lease, error) {
	if e.shared != nil {
		return store.Claim(ctx, e.shared, held, e.cfg.Holder, e.cfg.Now(), e.cfg.LeaseTTL)
	}
	return e.cfg.Store.Lead(ctx, e.cfg.Holder, e.cfg.Now(), e.cfg.LeaseTTL)
}

// IsRenewalLate reports whether the lease has expired less than LeaseGrace ago, and no successor is known.
func (e *Engine) IsRenewalLate() bool {
	late := e.cfg.Now().Sub(e.Lease().Until)
	return late >= 0 && late < LeaseGrace && !e.deposed.Load()
}

// IsRenewalOverdue reports whether the lease has expired at least LeaseGrace ago, and no successor is known.
func (e *Engine) IsRenewalOverdue() bool {
	return e.cfg.Now().Sub(e.Lease().Until) >= LeaseGrace && !e.deposed.Load()
}

// AwaitLease waits while IsRenewalLate is true, or until ctx is canceled.
func (e *Engine) AwaitLease(ctx context.Context) {
	for e.IsRenewalLate() && ctx.Err() == nil {
		time.Sleep(leasePollInterval)
	}
}

// depose records that another controller has taken over.
func (e *Engine) depose() {
	if e.deposed.CompareAndSwap(false, true) {
		close(e.lostLease)
	}
}
