package sqlite

import (
	"context"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// Lead implements store.Store.
func (d *DB) Lead(ctx context.Context, holder string, now time.Time, ttl time.Duration) (store.Lease, error) {
	var next store.Lease
	err := d.changeLease(ctx, func(current store.Lease) (_ store.Lease, err error) {
		next, err = current.Next(holder, now, ttl)
		return next, err
	})
	if err != nil {
		return store.Lease{}, err
	}
	return next, nil
}

// Resign implements store.Store.
func (d *DB) Resign(ctx context.Context, lease store.Lease) error {
	return d.changeLease(ctx, func(current store.Lease) (store.Lease, error) { return current.AfterResign(lease) })
}

// ReleaseDeadLease releases the lease of a controller that was killed on this host, and reports whether there
// was such a lease. There is no need to wait for the lease to expire: if that controller were still running,
// it would hold the lock file and this process could not have opened the database.
func (d *DB) ReleaseDeadLease(ctx context.Context) (bool, error) {
	freed := false
	err := d.changeLease(ctx, func(current store.Lease) (store.Lease, error) {
		if current.Holder != "" && current.Epoch == d.lock.deadHolderEpoch {
			freed, current = true, store.Lease{Epoch: current.Epoch}
		}
		return current, nil
	})
	return freed, err
}

func (d *DB) changeLease(ctx context.Context, f func(store.Lease) (store.Lease, error)) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.ensureReady(ctx); err != nil {
		return err
	}
	var next store.Lease
	err := d.conn.write(ctx, func(ctx context.Context) error {
		current, err := readLease(ctx, d.conn)
		if err != nil {
			return err
		}
		if next, err = f(current); err != nil {
			return err
		}
		return d.conn.writeLease(ctx, next)
	})
	if err != nil {
		return d.handleWriteError(err)
	}
	d.lock.raiseWatermark(0, next.Epoch)
	return nil
}
