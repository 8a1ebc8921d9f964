package sqlite

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// Inspection is the result of a read-only examination of a database.
type Inspection struct {
	store.Snapshot
	Schema int
	Lease  store.Lease
	// HeldBy is the process that has the database open, or "" if there is none.
	HeldBy string
	// FileDamage describes damage to the file itself. Losses describes missing content.
	FileDamage []string
	Losses     []string
	// UnquarantinedRows counts the bad rows that have not been moved to quarantine yet.
	UnquarantinedRows int
	Quarantine        []QuarantineEntry
	FileBytes         int64
	LogBytes          int64
	Backups           []string
	DamagedFiles      []string
}

// QuarantineEntry is a quarantined record or, if Kind is empty, a report about the file.
type QuarantineEntry struct {
	Kind, Key    string
	Data         []byte
	Reason       string
	At           time.Time
	Acknowledged bool
}

// Inspect reads a database, which may be in use or damaged.
func Inspect(ctx context.Context, path string) (Inspection, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return Inspection{}, inaccessibleError(path, err)
	}
	if err := CheckExists(path); err != nil {
		return Inspection{}, err
	}
	heldBy, mark := probeLock(path)
	in := Inspection{HeldBy: heldBy, FileBytes: fileSize(path), LogBytes: fileSize(path + "-wal"),
		Backups: labeledFiles(path, "backup"), DamagedFiles: labeledFiles(path, "damaged")}
	// The files of a running controller change while they are read, so only SQLite can read them safely.
	if heldBy == "" {
		in.FileDamage = probeDamage(path)
	}
	var c content
	if len(in.FileDamage) == 0 {
		if c, in.FileDamage, err = readChecked(ctx, path); err != nil {
			return Inspection{}, inaccessibleError(path, err)
		}
	}
	if len(in.FileDamage) > 0 {
		if c, err = readDamaged(ctx, path); err != nil {
			return Inspection{}, err
		}
	}
	if err := checkVersion(path, c.schema, latestVersion(migrations())); err != nil {
		return Inspection{}, err
	}
	in.fill(&c, mark)
	return in, nil
}

func (in *Inspection) fill(c *content, mark watermark) {
	in.Losses, in.UnquarantinedRows = c.losses(mark), len(c.bad)
	in.Schema, in.Lease = c.schema, c.lease
	for _, q := range c.quarantine {
		in.Quarantine = append(in.Quarantine, QuarantineEntry{Kind: q.Kind, Key: q.Key, Data: q.Data, Reason: q.Reason,
			At: time.Unix(0, q.At).UTC(), Acknowledged: q.Acked})
	}
	in.Snapshot = c.snapshot()
}

// CheckExists returns an error if there is no database at path.
func CheckExists(path string) error {
	info, err := os.Stat(path)
	switch {
	case err != nil && exists(path+"-wal"):
		return nil // the write-ahead log exists, so there is something to read
	case err != nil:
		return inaccessibleError(path, err)
	case !info.Mode().IsRegular():
		return inaccessibleError(path, fmt.Errorf("%w: it is not a regular file", fs.ErrInvalid))
	}
	return nil
}

// Replace replaces all records in a single revision greater than minRev, and returns that revision. The next
// lease gets an epoch greater than both the given epoch and the database's own, because satellites have seen
// the epochs of the source database. No controller may lead during the call; the database lock ensures this.
func (d *DB) Replace(ctx context.Context, minRev, epoch uint64, records []store.Record) (uint64, error) {
	for _, r := range records {
		if err := store.CheckChange(store.Change{Kind: r.Kind, Key: r.Key, Data: r.Data}); err != nil {
			return 0, err
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.ensureReady(ctx); err != nil {
		return 0, err
	}
	d.cachedSnapshot = nil
	var st state
	err := d.conn.write(ctx, func(ctx context.Context) error {
		old, err := readState(ctx, d.conn)
		if err != nil {
			return err
		}
		lease, err := readLease(ctx, d.conn)
		if err != nil {
			return err
		}
		epoch = max(lease.Epoch, epoch) + counterJump
		if err := d.conn.writeLease(ctx, store.Lease{Epoch: epoch}); err != nil {
			return fmt.Errorf("cannot start a new epoch: %w", err)
		}
		if _, err := d.conn.c.ExecContext(ctx, "DELETE FROM object"); err != nil {
			return fmt.Errorf("cannot delete records: %w", err)
		}
		st = state{Rev: max(old.Rev, minRev) + 1}
		for _, r := range records {
			r.Rev = st.Rev
			if err := d.conn.insert(ctx, &st, r); err != nil {
				return fmt.Errorf("cannot write %s record %q: %w", r.Kind, r.Key, err)
			}
		}
		return d.conn.writeMeta(ctx, metaState, st)
	})
	if err != nil {
		return 0, d.handleWriteError(err)
	}
	d.lock.raiseWatermark(st.Rev, epoch)
	return st.Rev, nil
}
