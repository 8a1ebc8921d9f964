package sqlite

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
)

const (
	backupsKept    = 5
	backupInterval = 24 * time.Hour
)

// backup creates a backup if the newest one is more than a day old, and deletes all but the newest
// backupsKept. Only a database that has just been read completely is backed up, so a damaged database never
// replaces a valid backup. A failed backup does not prevent startup.
func (d *DB) backup(ctx context.Context) {
	existing := d.backups()
	// cachedSnapshot is set when the database has been read completely, and cleared by the first Load or write.
	if d.cachedSnapshot == nil || d.cachedSnapshot.Rev == 0 {
		return
	}
	if len(existing) > 0 {
		if created, err := timestampOf(existing[0]); err == nil && d.opt.now().Sub(created).Abs() < backupInterval {
			return
		}
	}
	if len(d.repairs) > 0 && len(existing) > 0 {
		return // a backup from before the damage is more valuable than a new one
	}
	if _, err := d.copyTo(ctx, "backup"); err != nil {
		d.log.WarnContext(ctx, "database backup failed", "path", d.path, "err", err)
		return
	}
	all := d.backups()
	for _, old := range all[min(backupsKept, len(all)):] {
		if err := os.Remove(old); err != nil {
			d.log.WarnContext(ctx, "failed to delete an old database backup", "path", old, "err", err)
		}
	}
}

// backups lists the backups, newest first.
func (d *DB) backups() []string { return labeledFiles(d.path, "backup") }

// labeledFiles lists the files named <db>.<label>-<time>, newest first.
func labeledFiles(path, label string) []string {
	entries, err := os.ReadDir(filepath.Dir(path))
	if err != nil {
		return nil
	}
	prefix := filepath.Base(path) + "." + label + "-"
	var out []string
	for _, e := range entries {
		if stamped, ok := strings.CutPrefix(e.Name(), prefix); ok {
			if _, err := time.Parse(timestampLayout, stamped); err == nil {
				out = append(out, filepath.Join(filepath.Dir(path), e.Name()))
			}
		}
	}
	slices.Sort(out)
	slices.Reverse(out)
	return out
}

// CopyTo writes a consistent copy of the database to <db>.<label>-<time> and returns the file name.
func (d *DB) CopyTo(ctx context.Context, label string) (string, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.ensureReady(ctx); err != nil {
		return "", err
	}
	return d.copyTo(ctx, label)
}

func (d *DB) copyTo(ctx context.Context, label string) (string, error) {
	name := fmt.Sprintf("%s.%s-%s", d.path, label, d.opt.now().UTC().Format(timestampLayout))
	part := name + ".part"
	err := errors.Join(removeDB(part), touch(part))
	if err == nil {
		_, err = d.conn.c.ExecContext(ctx, "VACUUM INTO ?", part)
	}
	if err == nil {
		err = syncFile(part)
	}
	if err == nil {
		err = os.Rename(part, name)
	}
	if err == nil {
		err = atomicfile.SyncDir(filepath.Dir(name))
	}
	if err != nil {
		return "", classify(errors.Join(err, removeDB(part)))
	}
	return name, nil
}
