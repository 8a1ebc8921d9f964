package sqlite

import (
	"context"
	"errors"
	"io/fs"
	"os"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// intact refuses to go on where the file at the database's path is no longer the one that
// was opened: what is written would not be found after a restart.
func (d *DB) intact(ctx context.Context) error {
	if d.seen == nil {
		return nil // it is being opened
	}
	now, err := os.Stat(d.path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return d.strayed(ctx, "it was removed while the controller was using it")
	case err != nil:
		return unreachable(d.path, err)
	case !os.SameFile(d.seen, now):
		return d.strayed(ctx, "another file was put in its place while the controller was using it")
	case now.Size() < d.seen.Size():
		return apierror.New(v1.FailSQL, "The database %s is damaged; nothing is written any more.", d.path).
			Because("it was cut from %d to %d bytes while the controller was using it", d.seen.Size(), now.Size()).
			Fix("Stop the controller and put back a copy of the file. Without a copy start it again: it serves what can still be read, and gives no orders until you agree.")
	}
	d.seen = now
	return nil
}

// strayed keeps the content of a file that has lost its name, which would be gone with
// this process, and says how to go on.
func (d *DB) strayed(ctx context.Context, why string) error {
	f := apierror.New(v1.FailSQL, "The database %s is not the one that was opened; nothing is written any more.", d.path).Because("%s", why)
	if d.rescued == "" && d.conn != nil {
		name, err := d.copyTo(ctx, "rescued")
		if err != nil {
			return f.Fix("Stop the controller and put back a copy of the file. Its present content could not be saved: %v.", err)
		}
		d.rescued = name
		d.log.ErrorContext(ctx, "the database file has lost its name; its content was saved", "path", d.path, "copy", name)
	}
	if d.rescued == "" {
		return f.Fix("Stop the controller, put back a copy of the file, and start the controller again.")
	}
	return f.Fix("Its whole content was saved. Stop the controller, move %s to %s, remove %s-wal if it is there, and start the controller again.", d.rescued, d.path, d.path)
}

// flush carries the log over into the database after a write that has failed, and empties
// the log. Linux forgets what it could not write once it has told of it: without this,
// later changes would lie behind a hole, and be lost with it in a crash.
func (d *DB) flush(ctx context.Context) error {
	if !d.doubt {
		return nil
	}
	var busy, pages, moved int
	err := d.conn.c.QueryRowContext(ctx, "PRAGMA wal_checkpoint(TRUNCATE)").Scan(&busy, &pages, &moved)
	if err == nil && busy != 0 {
		err = errors.New("another process reads it")
	}
	if err == nil {
		d.doubt = false
		return nil
	}
	err = errors.Join(err, d.conn.close())
	d.conn = nil
	return apierror.New(v1.FailSQL, "The database %s cannot be written; nothing is changed until it can.", d.path).
		Because("a write to its disk has failed, and so does carrying over its log: %v", err).
		Fix("Look at the disk (dmesg, free space). The controller goes on by itself once the disk takes writes; to move to another disk, stop it and copy the file.").
		Wrap(err)
}
