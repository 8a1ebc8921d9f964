package crd

import (
	"context"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// Lead implements store.Store.
func (d *DB) Lead(ctx context.Context, holder string, now time.Time, ttl time.Duration) (store.Lease, error) {
	return d.ChangeLease(ctx, func(l store.Lease) (store.Lease, error) { return l.Next(holder, now, ttl) })
}

// Resign implements store.Store.
func (d *DB) Resign(ctx context.Context, held store.Lease) error {
	_, err := d.ChangeLease(ctx, func(l store.Lease) (store.Lease, error) { return l.AfterResign(held) })
	return err
}

// ChangeLease implements store.Shared.
func (d *DB) ChangeLease(ctx context.Context, change func(store.Lease) (store.Lease, error)) (store.Lease, error) {
	var next store.Lease
	err := d.updateHead(ctx, func(_ context.Context, h *head) (err error) {
		next, err = change(store.Lease(h.Lease))
		h.Lease = storedLease(next)
		return err
	})
	if err != nil {
		return store.Lease{}, err
	}
	if next.Holder != "" {
		d.lease.Store(&next)
	}
	return next, nil
}

func storedLease(l store.Lease) store.StoredLease {
	l.Until = l.Until.UTC()
	return store.StoredLease(l)
}

// Leader implements store.Shared.
func (d *DB) Leader(ctx context.Context) (store.Lease, []byte, error) {
	var h *head
	err := d.retry(ctx, func(ctx context.Context) (err error) { h, err = d.readHead(ctx); return err })
	if err != nil {
		return store.Lease{}, nil, d.translateError(err)
	}
	return store.Lease(h.Lease), h.Notice.TextFor(store.Lease(h.Lease)), nil
}

// PublishNotice implements store.Shared.
func (d *DB) PublishNotice(ctx context.Context, l store.Lease, notice []byte) error {
	return d.updateHead(ctx, func(_ context.Context, h *head) error {
		h.Notice = store.Notice{Epoch: l.Epoch, Text: notice}
		return store.Lease(h.Lease).Fence(l)
	})
}

// Advance implements store.Shared.
func (d *DB) Advance(
	ctx context.Context, l store.Lease, rev, epoch uint64,
) (next store.Lease, nextRev uint64, err error) {
	err = d.updateHead(ctx, func(_ context.Context, h *head) error {
		if err := store.Lease(h.Lease).Fence(l); err != nil {
			return err
		}
		next, nextRev = store.Lease(h.Lease), max(h.Revision, rev)+1
		next.Epoch = max(next.Epoch, epoch) + 1
		h.Lease, h.Revision = storedLease(next), nextRev
		return nil
	})
	return next, nextRev, err
}
