package sqldb

import (
	"context"
	"crypto/rand"
	"database/sql"
	"encoding/json"
	"fmt"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// Rows of the meta table.
const (
	metaSchema = "schema"
	metaState  = "state"
	metaLease  = "lease"
	metaNotice = "notice"
)

// state holds the current revision of the database.
type state struct {
	Rev uint64 `json:"rev"`
	// BatchID identifies the last batch written, so that its writer can recognize it on a retry.
	BatchID string `json:"mark,omitempty"`
}

// lockExclusive locks the selected row until the transaction ends.
const lockExclusive = " FOR UPDATE"

// readMeta reads a row of the meta table. If lock is empty, the row is not locked.
func (d *DB) readMeta(ctx context.Context, tx *sql.Tx, name, lock string, into any) error {
	var value string
	row := tx.QueryRowContext(ctx, d.bind("SELECT value FROM holdfast_meta WHERE name = ?"+lock), name)
	if err := row.Scan(&value); err != nil {
		return fmt.Errorf("cannot read the database's %s: %w", name, err)
	}
	if err := json.Unmarshal([]byte(value), into); err != nil {
		return fmt.Errorf("cannot decode the database's %s: %w", name, err)
	}
	return nil
}

func (d *DB) writeMeta(ctx context.Context, tx *sql.Tx, name string, v any) error {
	value, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("cannot encode the database's %s: %w", name, err)
	}
	if _, err := tx.ExecContext(ctx, d.bind("UPDATE holdfast_meta SET value = ? WHERE name = ?"), string(value),
		name); err != nil {
		return fmt.Errorf("cannot write the database's %s: %w", name, err)
	}
	return nil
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
	var next store.Lease
	err := d.transact(ctx, func(ctx context.Context, tx *sql.Tx) (err error) {
		var row store.StoredLease
		if err := d.readMeta(ctx, tx, metaLease, lockExclusive, &row); err != nil {
			return err
		}
		if next, err = change(store.Lease(row)); err != nil {
			return err
		}
		row = store.StoredLease(next)
		row.Until = row.Until.UTC()
		return d.writeMeta(ctx, tx, metaLease, row)
	})
	if err != nil {
		return store.Lease{}, d.translateError(err)
	}
	return next, nil
}

// Leader implements store.Shared.
func (d *DB) Leader(ctx context.Context) (store.Lease, []byte, error) {
	var l store.StoredLease
	var n store.Notice
	err := d.transact(ctx, func(ctx context.Context, tx *sql.Tx) error {
		if err := d.readMeta(ctx, tx, metaNotice, "", &n); err != nil {
			return err
		}
		// Read the lease last, so that it is never older than the notice.
		return d.readMeta(ctx, tx, metaLease, "", &l)
	})
	return store.Lease(l), n.TextFor(store.Lease(l)), d.translateError(err)
}

// PublishNotice implements store.Shared.
func (d *DB) PublishNotice(ctx context.Context, lease store.Lease, notice []byte) error {
	return d.translateError(d.transact(ctx, func(ctx context.Context, tx *sql.Tx) error {
		if err := d.fence(ctx, tx, lease); err != nil {
			return err
		}
		return d.writeMeta(ctx, tx, metaNotice, store.Notice{Epoch: lease.Epoch, Text: notice})
	}))
}

// Advance implements store.Shared.
func (d *DB) Advance(ctx context.Context, lease store.Lease, rev, epoch uint64) (store.Lease, uint64, error) {
	var st state
	var l store.StoredLease
	batchID := rand.Text()
	err := d.transact(ctx, func(ctx context.Context, tx *sql.Tx) error {
		st, l = state{}, store.StoredLease{}
		if err := d.readMeta(ctx, tx, metaState, lockExclusive, &st); err != nil {
			return err
		}
		if err := d.readMeta(ctx, tx, metaLease, lockExclusive, &l); err != nil {
			return err
		}
		if st.BatchID == batchID && l.Holder == lease.Holder {
			return nil // an earlier attempt was applied
		}
		if err := store.Lease(l).Fence(lease); err != nil {
			return err
		}
		st, l.Epoch = state{Rev: max(st.Rev, rev) + 1, BatchID: batchID}, max(l.Epoch, epoch)+1
		if err := d.writeMeta(ctx, tx, metaState, st); err != nil {
			return err
		}
		return d.writeMeta(ctx, tx, metaLease, l)
	})
	return store.Lease(l), st.Rev, d.translateError(err)
}
