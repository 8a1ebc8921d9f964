package sqlite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
)

// timestampLayout is the UTC timestamp format in file names. The names sort by age.
const timestampLayout = "20060102T150405.000Z"

// salvage replaces a damaged database with a new file and keeps the damaged file. The new file contains the
// records that SQLite can still read if they are provably complete, and otherwise the newest state that the
// backups provide.
func (d *DB) salvage(ctx context.Context, broken []string) error {
	mark := watermark{d.lock.rev, d.lock.epoch}
	c, err := readDamaged(ctx, d.path)
	if err != nil {
		return err
	}
	if err := checkVersion(d.path, c.schema, latestVersion(d.opt.migrations)); err != nil {
		return err
	}
	c.setRecords(c.records)
	losses := c.losses(mark)
	missing := len(c.missingRecords(mark))+len(c.bad) > 0
	if checkWALFile(d.path) != "" {
		losses, missing = append(losses,
			"the write-ahead log is damaged, so the changes that it recorded after the damaged position are missing"),
			true
	}
	if missing {
		losses = append(losses, d.restore(ctx, &c))
	}
	c.resetMeta(mark, len(losses) > 0)
	damagedPath := d.path + ".damaged-" + d.opt.now().UTC().Format(timestampLayout)
	d.reportSalvage(ctx, &c, broken, losses, missing, damagedPath)
	if err := d.build(ctx, &c); err != nil {
		return err
	}
	for _, step := range swapSteps(d.path, damagedPath) {
		if err := step(); err != nil {
			return inaccessibleError(d.path, err)
		}
	}
	d.cacheSnapshot(c)
	return nil
}

// reportSalvage adds a report to c that says what was damaged, what was lost, and where the damaged file is
// kept.
func (d *DB) reportSalvage(ctx context.Context, c *content, broken, losses []string, missing bool, damagedPath string) {
	summary := "All records were recovered."
	if len(losses) > 0 {
		summary = fmt.Sprintf("%d records were recovered. Lost: %s.", len(c.records), strings.Join(losses, "; "))
	} else if len(c.bad) > 0 {
		summary = fmt.Sprintf("%d records were recovered, %d could not be read.", len(c.records), len(c.bad))
	}
	reason := fmt.Sprintf("The database file was damaged (%s) and has been rebuilt. %s The damaged file is kept as %s.",
		strings.Join(broken, "; "), summary, damagedPath)
	report := quarantineEntry{Reason: reason}
	if missing {
		report.Data = []byte(lostMarker)
	}
	all := append([]quarantineEntry{report}, c.bad...)
	for i := range all {
		all[i].At = d.opt.now().UnixNano()
		d.noteRepair(ctx, "%s", describe(all[i]))
	}
	c.quarantine, c.bad = append(c.quarantine, all...), nil
}

// restore replaces the records of c with those of the newest backup, unless c is consistent and at least as
// new. It returns a description of the result.
func (d *DB) restore(ctx context.Context, c *content) string {
	backup, source := d.newestBackup(ctx)
	consistent := c.stateOK && len(c.rowLosses())+len(c.bad) == 0
	if backup.Rev == 0 || (consistent && c.state.Rev >= backup.Rev) {
		return "there is no newer backup, so the database has only the records that could be read"
	}
	c.setRecords(backup.Records)
	c.bad = nil
	c.state.Rev = max(c.state.Rev, backup.Rev)
	return fmt.Sprintf("the records were restored from %s, at revision %d; any later changes are missing",
		source, backup.Rev)
}

// newestBackup returns the newest state that the backups provide, and its source. Without a usable
// backup, the revision is 0.
func (d *DB) newestBackup(ctx context.Context) (newest store.Snapshot, source string) {
	if d.opt.restore != nil {
		state, err := d.opt.restore()
		if err != nil {
			d.log.WarnContext(ctx, "cannot restore the database from the automatic backups", "err", err)
		} else {
			newest, source = state, "the automatic backups and the change log"
		}
	}
	for _, name := range d.backups() {
		old, broken, err := readChecked(ctx, name)
		if err != nil || len(broken) > 0 || len(old.missingRecords(watermark{})) > 0 {
			continue
		}
		if old.state.Rev > newest.Rev {
			return store.Snapshot{Rev: old.state.Rev, Records: old.records}, "backup " + name
		}
		break
	}
	return newest, source
}

// setRecords sets the records and their digest. It keeps only the newest version of each record, because
// a damaged tree can return a row twice, or an old version from a free page.
func (c *content) setRecords(records []store.Record) {
	c.records = records
	slices.SortFunc(c.records, func(a, b store.Record) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Key, b.Key), cmp.Compare(b.Rev, a.Rev))
	})
	c.records = slices.CompactFunc(c.records, func(a, b store.Record) bool {
		return a.Kind == b.Kind && a.Key == b.Key
	})
	c.digest = 0
	var s checksummer
	for _, r := range c.records {
		c.digest += uint64(s.object(r.Kind, r.Key, r.Rev, r.Data))
	}
}

// swapSteps returns the steps that replace the damaged database with <db>.new. A crash between any two steps
// is safe. If it occurs before the rename to .salvaged, the next start salvages again. If it occurs later,
// the next start finishes the swap.
func swapSteps(path, damagedPath string) []func() error {
	return []func() error{
		func() error { return linkOrCopy(path, damagedPath) },
		func() error { return linkOrCopy(path+"-wal", damagedPath+"-wal") },
		func() error { return atomicfile.SyncDir(filepath.Dir(path)) },
		func() error { return os.Rename(path+newSuffix, path+salvagedSuffix) },
		func() error { return atomicfile.SyncDir(filepath.Dir(path)) },
		func() error { return finishSwap(path) },
	}
}

// finishSwap completes a swap, including a swap interrupted by a crash. The old write-ahead log must be
// deleted before the new file is renamed, or SQLite would replay the log into the new file.
func finishSwap(path string) error {
	if !exists(path + salvagedSuffix) {
		return nil
	}
	for _, suffix := range []string{"-wal", "-shm"} {
		if err := os.Remove(path + suffix); err != nil && !os.IsNotExist(err) {
			return err
		}
	}
	return errors.Join(atomicfile.SyncDir(filepath.Dir(path)), os.Rename(path+salvagedSuffix, path),
		atomicfile.SyncDir(filepath.Dir(path)))
}

// linkOrCopy hard-links a file, or copies it if linking fails.
func linkOrCopy(from, to string) error {
	if !exists(from) || exists(to) || os.Link(from, to) == nil {
		return nil
	}
	src, err := os.Open(from)
	if err != nil {
		return err
	}
	defer src.Close()
	dst, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(dst, src)
	return errors.Join(err, dst.Sync(), dst.Close())
}

// timestampOf returns the time encoded in a file name.
func timestampOf(name string) (time.Time, error) {
	i := strings.LastIndexByte(name, '-')
	return time.Parse(timestampLayout, name[i+1:])
}
