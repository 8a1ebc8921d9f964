// Package sqlite stores the controller's state in a single SQLite file. It is the default backend, and needs
// neither a server nor cgo.
//
// Invariants: the database always opens. Readable records are served, and unreadable records are quarantined
// and reported. Missing records are detected, because each row has a checksum and the database has a digest
// of all rows. The package must not delete data before it has been saved elsewhere, and must not interpret
// the records.
package sqlite

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// DB is an open database. It is safe for concurrent use.
type DB struct {
	path string
	log  *slog.Logger
	opt  options
	lock *lock

	mu     sync.Mutex
	conn   *conn
	closed bool
	// cachedSnapshot caches the content read by Open, so that the first Load does not read it again.
	cachedSnapshot *store.Snapshot
	repairs        []string
	// fileInfo is the last observed state of the database file, for detecting that the file was replaced.
	fileInfo os.FileInfo
	// rescuedPath is the path of the copy that was saved after the database file was unlinked.
	rescuedPath string
	// needsCheckpoint is set after a failed write that may have left a hole in the write-ahead log.
	needsCheckpoint bool
}

var _ store.Store = (*DB)(nil)

type options struct {
	now        func() time.Time
	migrations []migration
	restore    RestoreFunc
	// pragma is executed on the connection. It is used by tests.
	pragma string
}

// Open opens or creates the database at path. It fails only if the path is inaccessible, the database is in
// use (store.ErrLeaseHeld), there is no space, or the database was written by a newer version. The error explains
// the cause.
func Open(ctx context.Context, path string, logger *slog.Logger) (*DB, error) {
	return open(ctx, path, logger, options{now: time.Now, migrations: migrations()})
}

// RestoreFunc returns the newest state that can be built from backups outside the database file.
type RestoreFunc func() (store.Snapshot, error)

// OpenWithRestore is like Open, but also considers the result of restore if the file is so damaged that
// records are missing.
func OpenWithRestore(ctx context.Context, path string, logger *slog.Logger, restore RestoreFunc) (*DB, error) {
	return open(ctx, path, logger, options{now: time.Now, migrations: migrations(), restore: restore})
}

func open(ctx context.Context, path string, logger *slog.Logger, opt options) (*DB, error) {
	abs, err := filepath.Abs(path)
	if err != nil {
		return nil, inaccessibleError(path, err)
	}
	if err := preparePath(abs); err != nil {
		return nil, err
	}
	lk, err := takeLock(abs)
	if err != nil {
		return nil, err
	}
	d := &DB{path: abs, log: logger, opt: opt, lock: lk}
	if err := d.start(ctx); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// start examines the database files, and creates, salvages or opens the database as needed.
func (d *DB) start(ctx context.Context) error {
	if err := finishSwap(d.path); err != nil {
		return inaccessibleError(d.path, err)
	}
	h, err := d.examine(ctx)
	if err != nil {
		return err
	}
	switch {
	case h.missing:
		err = d.create(ctx)
	case len(h.damageReasons) > 0:
		err = d.salvage(ctx, h.damageReasons)
	default:
		err = d.openHealthy(ctx, h)
	}
	if err != nil {
		return err
	}
	if d.conn == nil {
		if err := d.reconnect(ctx); err != nil {
			return err
		}
	}
	if d.fileInfo, err = os.Stat(d.path); err != nil {
		return inaccessibleError(d.path, err)
	}
	d.backup(ctx)
	return nil
}

// openHealthy opens a structurally intact file and quarantines its bad rows.
func (d *DB) openHealthy(ctx context.Context, h health) error {
	err := d.reconnect(ctx)
	if err == nil {
		err = d.upgrade(ctx)
	}
	if err == nil {
		err = d.quarantineBadRows(ctx, h.content)
	}
	if err == nil || !isCorruption(err) {
		return err
	}
	if err := errors.Join(d.conn.close()); err != nil {
		d.log.WarnContext(ctx, "failed to close the damaged database", "err", err)
	}
	d.conn = nil
	return d.salvage(ctx, []string{err.Error()})
}

func (d *DB) reconnect(ctx context.Context) error {
	c, err := connect(ctx, d.path, false)
	if err != nil {
		return d.openError(err)
	}
	d.conn = c
	if d.opt.pragma != "" {
		if _, err := c.c.ExecContext(ctx, d.opt.pragma); err != nil {
			return err
		}
	}
	if err := c.prepare(ctx); err != nil {
		return d.openError(err)
	}
	return nil
}

// openError returns corruption errors unchanged, so that the database is salvaged, and converts other errors
// to errors for the user.
func (d *DB) openError(err error) error {
	if err == nil || isCorruption(err) {
		return err
	}
	return inaccessibleError(d.path, classify(err))
}

// ensureReady returns an error if the store cannot be used. It reopens the file if the connection was dropped
// after a failed write.
func (d *DB) ensureReady(ctx context.Context) error {
	if d.closed {
		return errors.New("the database is closed")
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if d.conn != nil {
		return d.checkFile(ctx)
	}
	if err := d.checkFile(ctx); err != nil {
		return err
	}
	if err := d.reconnect(ctx); err != nil {
		return err
	}
	return d.checkpointAfterFailure(ctx)
}

// handleWriteError classifies a write error. After an unknown outcome it drops the connection, so that the
// state is read from disk again.
func (d *DB) handleWriteError(err error) error {
	err = classify(err)
	if errors.Is(err, store.ErrUnknownOutcome) {
		d.needsCheckpoint = true
		err = errors.Join(err, d.conn.close())
		d.conn = nil
	}
	return err
}

// Repairs lists the repairs that Open made, such as quarantined rows, detected losses and salvage.
func (d *DB) Repairs() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return append([]string(nil), d.repairs...)
}

// noteRepair records and logs a repair that the user should know about.
func (d *DB) noteRepair(ctx context.Context, format string, args ...any) {
	message := fmt.Sprintf(format, args...)
	d.repairs = append(d.repairs, message)
	d.log.WarnContext(ctx, "database repaired", "op", message, "path", d.path)
}

// Close implements store.Store. Closing twice is fine.
func (d *DB) Close() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return nil
	}
	d.closed = true
	var err error
	if d.conn != nil {
		err = d.conn.close()
	}
	return errors.Join(err, d.lock.release())
}
