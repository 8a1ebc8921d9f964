package sqlite

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
)

// Suffixes of a database file under construction. A .new file is incomplete. A .salvaged file is complete and
// only needs to be renamed into place.
const (
	newSuffix      = ".new"
	salvagedSuffix = ".salvaged"
)

// create creates a new database. It builds the file under another name and renames it, so a zero-length database
// file is never the result of an interrupted creation; it is damaged.
func (d *DB) create(ctx context.Context) error {
	c := content{stateOK: true, leaseOK: true}
	// The lock file records the last committed revision. If there is one, the database was lost.
	mark := watermark{d.lock.rev, d.lock.epoch}
	if mark.rev > 0 {
		reason := fmt.Sprintf("the database file was missing although revision %d had been committed; "+
			"an empty database was created. If the file was not deleted on purpose, "+
			"stop the controller and restore the file or a backup", mark.rev)
		c.quarantine = append(c.quarantine, quarantineEntry{
			Reason: reason,
			Data:   []byte(lostMarker),
			At:     d.opt.now().UnixNano(),
		})
		d.noteRepair(ctx, "%s", reason)
	}
	c.resetMeta(mark, mark.rev > 0)
	if err := d.build(ctx, &c); err != nil {
		return err
	}
	if err := errors.Join(os.Rename(d.path+newSuffix, d.path), atomicfile.SyncDir(filepath.Dir(d.path))); err != nil {
		return inaccessibleError(d.path, err)
	}
	d.cacheSnapshot(c)
	return nil
}

// build writes c to a new file named <db>.new.
func (d *DB) build(ctx context.Context, c *content) error {
	name := d.path + newSuffix
	if err := errors.Join(removeDB(name), touch(name)); err != nil {
		return inaccessibleError(d.path, err)
	}
	w, err := connect(ctx, name, false)
	if err != nil {
		return inaccessibleError(d.path, classify(err))
	}
	err = w.migrate(ctx, 0, d.opt.migrations)
	if err == nil {
		err = w.write(ctx, func(ctx context.Context) error { return w.fill(ctx, c, latestVersion(d.opt.migrations)) })
	}
	if err == nil {
		_, err = w.c.ExecContext(ctx, "PRAGMA wal_checkpoint(TRUNCATE)")
	}
	if err = errors.Join(err, w.close()); err == nil {
		err = syncFile(name)
	}
	if err != nil {
		return inaccessibleError(d.path, errors.Join(classify(err), removeDB(name)))
	}
	return nil
}

func (c *conn) fill(ctx context.Context, src *content, schema int) error {
	st := state{Rev: src.state.Rev}
	for _, r := range src.records {
		if err := c.insert(ctx, &st, r); err != nil {
			return err
		}
	}
	src.state = st
	if err := c.addQuarantine(ctx, src.quarantine); err != nil {
		return err
	}
	return c.writeAllMeta(ctx, src, schema)
}

// touch creates an empty file that only its owner can read. SQLite would apply the umask instead.
func touch(name string) error {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	return f.Close()
}

func syncFile(name string) error {
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// removeDB deletes a database file that is not in use, together with its write-ahead log.
func removeDB(name string) error {
	var errs []error
	for _, suffix := range []string{"-wal", "-shm", ""} {
		if err := os.Remove(name + suffix); err != nil && !os.IsNotExist(err) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}
