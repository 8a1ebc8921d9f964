package sqlite

import (
	"context"
	"errors"
	"io/fs"
	"os"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// checkFile returns an error if the file at the database's path is no longer the file that was opened,
// because writes would then be lost at the next restart.
func (d *DB) checkFile(ctx context.Context) error {
	if d.fileInfo == nil {
		return nil // still being opened
	}
	info, err := os.Stat(d.path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return d.rescueUnlinked(ctx, "it was deleted while the controller was using it")
	case err != nil:
		return inaccessibleError(d.path, err)
	case !os.SameFile(d.fileInfo, info):
		return d.rescueUnlinked(ctx, "it was replaced by another file while the controller was using it")
	case info.Size() < d.fileInfo.Size():
		return apierror.New(v1.FailSQL, "The database %s is damaged; writes are disabled.", d.path).
			Because("it was truncated from %d to %d bytes while the controller was using it",
				d.fileInfo.Size(), info.Size()).
			Fix("Stop the controller and restore the file from a backup. If there is no backup, " +
				"restart the controller: it loads the records that are still readable and stays in safe mode " +
				"until you confirm the differences with 'holdfast controller compare --confirm'.")
	}
	d.fileInfo = info
	return nil
}

// rescueUnlinked saves the content of a database file that has been unlinked, which would otherwise be lost
// when this process exits. It returns an error that explains how to recover.
func (d *DB) rescueUnlinked(ctx context.Context, cause string) error {
	apiErr := apierror.New(v1.FailSQL, "The database %s is no longer the file that was opened; writes are disabled.",
		d.path).Because("%s", cause)
	if d.rescuedPath == "" && d.conn != nil {
		name, err := d.copyTo(ctx, "rescued")
		if err != nil {
			return apiErr.Fix("Stop the controller and restore the file from a backup. "+
				"Its current content could not be saved: %v.", err)
		}
		d.rescuedPath = name
		d.log.ErrorContext(ctx, "database file was deleted or replaced; saved its content", "path", d.path,
			"copy", name)
	}
	if d.rescuedPath == "" {
		return apiErr.Fix("Stop the controller, restore the file from a backup, and start the controller again.")
	}
	return apiErr.Fix("Its entire content was saved. Stop the controller, move %s to %s, delete %s-wal if it exists, "+
		"and start the controller again.", d.rescuedPath, d.path, d.path)
}

// checkpointAfterFailure checkpoints and truncates the write-ahead log after a failed write. Linux drops
// dirty pages once it has reported a write error for them. Without the checkpoint, later commits would follow
// a hole in the log and be lost in a crash.
func (d *DB) checkpointAfterFailure(ctx context.Context) error {
	if !d.needsCheckpoint {
		return nil
	}
	var busy, pages, moved int
	err := d.conn.c.QueryRowContext(ctx, "PRAGMA wal_checkpoint(TRUNCATE)").Scan(&busy, &pages, &moved)
	if err == nil && busy != 0 {
		err = errors.New("another process is reading it")
	}
	if err == nil {
		d.needsCheckpoint = false
		return nil
	}
	err = errors.Join(err, d.conn.close())
	d.conn = nil
	return apierror.New(v1.FailSQL,
		"The database %s cannot be written; changes are rejected until it is writable again.", d.path).
		Because("a write to its disk failed, and so did the checkpoint of its write-ahead log: %v", err).
		Fix("Check the disk (dmesg, free space). The controller recovers automatically once the disk is writable. " +
			"To move to another disk, stop the controller and copy the file.").
		Wrap(err)
}
