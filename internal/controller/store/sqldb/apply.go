package sqldb

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"database/sql"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// Apply implements store.Store.
func (d *DB) Apply(ctx context.Context, lease store.Lease, base uint64, changes []store.Change) (uint64, error) {
	for _, c := range changes {
		if err := store.CheckChange(c); err != nil {
			return 0, fmt.Errorf("cannot write to the database: %w", err)
		}
	}
	puts, deletes := splitChanges(changes)
	next := state{Rev: base + 1, BatchID: rand.Text()}
	err := d.transact(ctx, func(ctx context.Context, tx *sql.Tx) error {
		var current state
		// The writer holds the lock on this row until it commits, which serializes writers.
		if err := d.readMeta(ctx, tx, metaState, lockExclusive, &current); err != nil {
			return err
		}
		if current == next {
			return nil // an earlier attempt committed, but its response was lost
		}
		if current.Rev != base {
			return d.staleError(ctx, tx, lease, base, current.Rev)
		}
		if len(deletes) > 0 {
			if err := d.drop(ctx, tx, deletes); err != nil {
				return fmt.Errorf("cannot delete records: %w", err)
			}
		}
		if len(puts) > 0 {
			if err := d.put(ctx, tx, next.Rev, puts); err != nil {
				return fmt.Errorf("cannot write records: %w", err)
			}
		}
		if err := d.writeMeta(ctx, tx, metaState, next); err != nil {
			return err
		}
		// Check the lease last, so that it can be renewed during a long write.
		return d.fence(ctx, tx, lease)
	})
	if err != nil {
		return 0, d.translateError(err)
	}
	return next.Rev, nil
}

// staleError returns the error for a writer whose base revision is outdated. The most likely cause is that
// the writer has been deposed.
func (d *DB) staleError(ctx context.Context, tx *sql.Tx, lease store.Lease, base, rev uint64) error {
	if err := d.fence(ctx, tx, lease); err != nil {
		return err
	}
	return fmt.Errorf("%w: it is at revision %d, not %d", store.ErrStale, rev, base)
}

// fence returns an error unless the writer holds the lease. It also prevents other controllers from acquiring
// the lease until the transaction ends.
func (d *DB) fence(ctx context.Context, tx *sql.Tx, lease store.Lease) error {
	var stored store.StoredLease
	if err := d.readMeta(ctx, tx, metaLease, d.lockShared, &stored); err != nil {
		return err
	}
	return store.Lease(stored).Fence(lease)
}

// splitChanges splits a batch into records to write and records to delete. The last change to a record wins.
func splitChanges(changes []store.Change) (puts, deletes []store.Change) {
	last := make(map[[2]string]int, len(changes))
	for i, c := range changes {
		last[[2]string{c.Kind, c.Key}] = i
	}
	for i, c := range changes {
		switch {
		case last[[2]string{c.Kind, c.Key}] != i: // a later change replaces it
		case c.Data == nil:
			deletes = append(deletes, c)
		default:
			puts = append(puts, c)
		}
	}
	return puts, deletes
}

// rowID returns the primary key of a record. It is a hash, because the kind and key can exceed the servers'
// index size limits.
func rowID(c store.Change) []byte {
	h := sha256.New()
	var size [8]byte
	binary.BigEndian.PutUint64(size[:], uint64(len(c.Kind)))
	h.Write(size[:])
	h.Write([]byte(c.Kind))
	h.Write([]byte(c.Key))
	return h.Sum(nil)
}

// forEachChunk splits changes into chunks that are small enough for a single statement.
func forEachChunk(changes []store.Change, yield func([]store.Change) error) error {
	const maxRows, maxBytes = 2000, 1 << 20
	for len(changes) > 0 {
		n, bytes := 0, 0
		for n < min(len(changes), maxRows) && (n == 0 || bytes+len(changes[n].Data) <= maxBytes) {
			bytes += len(changes[n].Data) + len(changes[n].Key)
			n++
		}
		if err := yield(slices.Clip(changes[:n])); err != nil {
			return err
		}
		changes = changes[n:]
	}
	return nil
}
