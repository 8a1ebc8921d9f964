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
			return 0, fmt.Errorf("write to database: %w", err)
		}
	}
	puts, drops := settle(changes)
	next := state{Rev: base + 1, Mark: rand.Text()}
	err := d.transact(ctx, func(ctx context.Context, tx *sql.Tx) error {
		var have state
		// Who writes holds this row until the end, so that writers come one after the other.
		if err := d.readMeta(ctx, tx, metaState, forWriting, &have); err != nil {
			return err
		}
		if have == next {
			return nil // it was stored, and the answer was lost
		}
		if have.Rev != base {
			return d.behind(ctx, tx, lease, base, have.Rev)
		}
		if len(drops) > 0 {
			if err := d.drop(ctx, tx, drops); err != nil {
				return fmt.Errorf("delete records: %w", err)
			}
		}
		if len(puts) > 0 {
			if err := d.put(ctx, tx, next.Rev, puts); err != nil {
				return fmt.Errorf("write records: %w", err)
			}
		}
		if err := d.writeMeta(ctx, tx, metaState, next); err != nil {
			return err
		}
		// The lease comes last, so that it can be renewed during a long write.
		return d.fence(ctx, tx, lease)
	})
	if err != nil {
		return 0, d.fault(err)
	}
	return next.Rev, nil
}

// behind says why a writer does not know the last revision: most likely it was replaced.
func (d *DB) behind(ctx context.Context, tx *sql.Tx, lease store.Lease, base, rev uint64) error {
	if err := d.fence(ctx, tx, lease); err != nil {
		return err
	}
	return fmt.Errorf("%w: it is at revision %d, not %d", store.ErrStale, rev, base)
}

// fence refuses a writer that does not lead. Until the transaction ends nobody else can.
func (d *DB) fence(ctx context.Context, tx *sql.Tx, lease store.Lease) error {
	var known leaseRow
	if err := d.readMeta(ctx, tx, metaLease, d.forKeeping, &known); err != nil {
		return err
	}
	return store.Lease(known).Fence(lease)
}

// settle sorts a batch into records to write and to delete; the last change of a record
// decides.
func settle(changes []store.Change) (puts, drops []store.Change) {
	last := make(map[[2]string]int, len(changes))
	for i, c := range changes {
		last[[2]string{c.Kind, c.Key}] = i
	}
	for i, c := range changes {
		switch {
		case last[[2]string{c.Kind, c.Key}] != i:
		case c.Data == nil:
			drops = append(drops, c)
		default:
			puts = append(puts, c)
		}
	}
	return puts, drops
}

// place is a record's key in the table. Kind and key are longer than what servers index.
func place(c store.Change) []byte {
	h := sha256.New()
	var size [8]byte
	binary.BigEndian.PutUint64(size[:], uint64(len(c.Kind)))
	h.Write(size[:])
	h.Write([]byte(c.Kind))
	h.Write([]byte(c.Key))
	return h.Sum(nil)
}

// portions cuts changes so that no statement gets longer than servers take.
func portions(changes []store.Change, yield func([]store.Change) error) error {
	const rows, size = 2000, 1 << 20
	for len(changes) > 0 {
		n, bytes := 0, 0
		for n < min(len(changes), rows) && (n == 0 || bytes+len(changes[n].Data) <= size) {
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
