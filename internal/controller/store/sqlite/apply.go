package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// Apply implements store.Store.
func (d *DB) Apply(ctx context.Context, lease store.Lease, base uint64, changes []store.Change) (uint64, error) {
	for _, ch := range changes {
		if err := store.CheckChange(ch); err != nil {
			return 0, fmt.Errorf("cannot write to the database: %w", err)
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.ensureReady(ctx); err != nil {
		return 0, err
	}
	d.cachedSnapshot = nil
	err := d.conn.write(ctx, func(txCtx context.Context) error {
		st, err := d.conn.fence(txCtx, lease, base)
		if err != nil {
			return err
		}
		st.Rev++
		for _, ch := range changes {
			if err := ctx.Err(); err != nil {
				return err
			}
			if err := d.conn.change(txCtx, &st, ch); err != nil {
				return fmt.Errorf("cannot write %s record %q: %w", ch.Kind, ch.Key, err)
			}
		}
		return d.conn.writeMeta(txCtx, metaState, st)
	})
	if err != nil {
		return 0, d.handleWriteError(err)
	}
	d.lock.raiseWatermark(base+1, lease.Epoch)
	return base + 1, nil
}

// fence returns an error unless the writer holds the lease and base is the current revision.
func (c *conn) fence(ctx context.Context, lease store.Lease, base uint64) (state, error) {
	stored, err := readLease(ctx, c)
	if err != nil {
		return state{}, err
	}
	if err := stored.Fence(lease); err != nil {
		return state{}, err
	}
	st, err := readState(ctx, c)
	if err != nil {
		return state{}, err
	}
	if st.Rev != base {
		return state{}, fmt.Errorf("%w: it is at revision %d, not %d", store.ErrStale, st.Rev, base)
	}
	return st, nil
}

// change writes or deletes one row and updates st accordingly.
func (c *conn) change(ctx context.Context, st *state, ch store.Change) error {
	var old int64
	switch err := c.getSum.QueryRowContext(ctx, ch.Kind, ch.Key).Scan(&old); {
	case err == nil:
		st.Rows--
		st.Digest -= uint64(old)
	case !errors.Is(err, sql.ErrNoRows):
		return err
	case ch.Data == nil:
		return nil
	}
	if ch.Data == nil {
		_, err := c.delRow.ExecContext(ctx, ch.Kind, ch.Key)
		return err
	}
	return c.insert(ctx, st, store.Record{Kind: ch.Kind, Key: ch.Key, Rev: st.Rev, Data: ch.Data})
}

// insert writes a row and adds it to st. If the row replaces another, that row must not be counted in st.
func (c *conn) insert(ctx context.Context, st *state, r store.Record) error {
	sum := c.sum.object(r.Kind, r.Key, r.Rev, r.Data)
	st.Rows++
	st.Digest += uint64(sum)
	_, err := c.putRow.ExecContext(ctx, r.Kind, r.Key, int64(r.Rev), r.Data, sum)
	return err
}
