package etcd

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// owner returns the value of keyOwner for a lease.
func owner(l store.Lease) string {
	if l.Holder == "" {
		return ""
	}
	return fmt.Sprintf("%d %s", l.Epoch, l.Holder)
}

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
	var stored, next store.Lease
	err := d.retry(ctx, 1, func(ctx context.Context) (err error) {
		var modRev int64
		if stored, modRev, err = d.readLease(ctx); err != nil {
			return err
		}
		if next, err = change(stored); err != nil {
			return err
		}
		return d.writeLease(ctx, stored, next, modRev)
	})
	if err != nil {
		return store.Lease{}, d.translateError(err)
	}
	if stored.Epoch != next.Epoch {
		d.cleanStaged(ctx, next)
	}
	d.compact(ctx)
	return next, nil
}

// writeLease replaces the lease stored, whose key was last modified at the etcd revision modRev.
func (d *DB) writeLease(ctx context.Context, stored, next store.Lease, modRev int64) error {
	next.Until = next.Until.UTC()
	text, err := json.Marshal(store.StoredLease(next))
	if err != nil {
		return fmt.Errorf("cannot encode the lease: %w", err)
	}
	writes := []clientv3.Op{d.put(keyLease, string(text))}
	if owner(next) != owner(stored) {
		writes = append(writes, d.put(keyOwner, owner(next)))
	}
	r, err := d.client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(d.prefix+keyLease), "=", modRev)).
		Then(writes...).Commit()
	if err == nil && !r.Succeeded {
		return errRetry
	}
	return err
}

func (d *DB) readLease(ctx context.Context) (store.Lease, int64, error) {
	r, err := d.client.Get(ctx, d.prefix+keyLease)
	if err != nil {
		return store.Lease{}, 0, err
	}
	var l store.StoredLease
	if len(r.Kvs) == 0 {
		return store.Lease{}, 0, fmt.Errorf("the key %s%s is missing in etcd", d.prefix, keyLease)
	}
	if err := json.Unmarshal(r.Kvs[0].Value, &l); err != nil {
		return store.Lease{}, 0, fmt.Errorf("cannot decode the lease: %w", err)
	}
	return store.Lease(l), r.Kvs[0].ModRevision, nil
}

// Leader implements store.Shared.
func (d *DB) Leader(ctx context.Context) (store.Lease, []byte, error) {
	var l store.StoredLease
	var n store.Notice
	err := d.retry(ctx, 1, func(ctx context.Context) error {
		r, err := d.client.Txn(ctx).Then(d.get(keyLease), d.get(keyNotice)).Commit()
		if err != nil {
			return err
		}
		if err := json.Unmarshal([]byte(responseValue(r.Responses[0])), &l); err != nil {
			return fmt.Errorf("cannot decode the lease: %w", err)
		}
		if text := responseValue(r.Responses[1]); text != "" {
			return json.Unmarshal([]byte(text), &n)
		}
		return nil
	})
	return store.Lease(l), n.TextFor(store.Lease(l)), d.translateError(err)
}

// PublishNotice implements store.Shared.
func (d *DB) PublishNotice(ctx context.Context, lease store.Lease, notice []byte) error {
	text, err := json.Marshal(store.Notice{Epoch: lease.Epoch, Text: notice})
	if err != nil {
		return fmt.Errorf("cannot encode the notice: %w", err)
	}
	return d.translateError(d.retry(ctx, 1, func(ctx context.Context) error {
		r, err := d.client.Txn(ctx).If(d.valueIs(keyOwner, owner(lease))).Then(d.put(keyNotice, string(text))).Commit()
		if err != nil || r.Succeeded {
			return err
		}
		stored, _, err := d.readLease(ctx)
		if err != nil {
			return err
		}
		if err := stored.Fence(lease); err != nil {
			return err
		}
		return errRetry
	}))
}

// Advance implements store.Shared.
func (d *DB) Advance(ctx context.Context, lease store.Lease, rev, epoch uint64) (store.Lease, uint64, error) {
	var next store.Lease
	var nextRev uint64
	err := d.retry(ctx, 1, func(ctx context.Context) error {
		stored, modRev, err := d.readLease(ctx)
		if err != nil {
			return err
		}
		if next.Holder != "" && stored.Fence(next) == nil {
			return nil // an earlier attempt was applied
		}
		if err := stored.Fence(lease); err != nil {
			return err
		}
		r, err := d.client.Get(ctx, d.prefix+keyRev)
		if err != nil {
			return err
		}
		storedRev, err := strconv.ParseUint(string(r.Kvs[0].Value), 10, 64)
		if err != nil {
			return fmt.Errorf("cannot parse the database revision: %w", err)
		}
		next, nextRev = stored, max(storedRev, rev)+1
		next.Epoch = max(stored.Epoch, epoch) + 1
		text, err := json.Marshal(store.StoredLease(next))
		if err != nil {
			return fmt.Errorf("cannot encode the lease: %w", err)
		}
		t, err := d.client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(d.prefix+keyLease), "=", modRev),
			d.valueIs(keyRev, string(r.Kvs[0].Value))).
			Then(d.put(keyLease, string(text)), d.put(keyOwner, owner(next)),
				d.put(keyRev, strconv.FormatUint(nextRev, 10))).Commit()
		if err == nil && !t.Succeeded {
			return errRetry
		}
		return err
	})
	return next, nextRev, d.translateError(err)
}
