package page

import (
	"cmp"
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Backups is the page that lists the backups of a volume in all buckets.
type Backups struct {
	Volume string
	Rows   []BackupRow
	// Errors explains why a bucket could not be listed.
	Errors []v1.ApiCallRc
}

// BackupRow is a backup of a volume.
type BackupRow struct {
	Volume, Remote, ID, Problem string
	Consistency                 v1.Consistency
	At                          time.Time
	IsIncremental, CanRestore   bool
	// CanDelete means that a listing has found the backup. LockedUntil is the last day of its object lock, if any.
	CanDelete   bool
	LockedUntil string
	// IsReleased means that the backup is deleted as soon as nothing needs it.
	IsReleased bool
}

// BackupLister returns backups on an S3 remote, or the reason why it cannot.
type BackupLister func(remote string) (v1.BackupList, []v1.ApiCallRc)

// BuildBackups builds the page of a volume's backups. list returns those in one bucket.
func BuildBackups(f Facts, volume string, list BackupLister) Backups {
	out := Backups{Volume: volume}
	for _, r := range render.Remotes(f.World).S3Remotes {
		found, errs := list(r.RemoteName)
		out.Errors = append(out.Errors, errs...)
		out.Rows = append(out.Rows, backupRows(f, r.RemoteName, found)...)
	}
	slices.SortFunc(out.Rows, newestBackupFirst)
	return out
}

// backupRows returns the backups of a listing, except those that are still being uploaded.
func backupRows(f Facts, remote string, found v1.BackupList) (out []BackupRow) {
	for _, b := range found.Linstor {
		row := BackupRow{Volume: b.OriginRsc, Remote: remote, ID: b.ID, Problem: b.FailMessages,
			Consistency: b.Consistency, IsIncremental: b.BasedOnID != "", CanRestore: b.Restorable,
			CanDelete: b.S3 != nil, IsReleased: b.Released}
		if b.StartTimestamp > 0 {
			row.At = time.UnixMilli(b.StartTimestamp)
		}
		if until := time.UnixMilli(b.LockedUntil); until.After(f.Now) {
			row.LockedUntil = until.UTC().Format(time.DateOnly)
		}
		if !b.Shipping {
			out = append(out, row)
		}
	}
	return out
}

func newestBackupFirst(a, b BackupRow) int {
	return cmp.Or(b.At.Compare(a.At), cmp.Compare(b.ID, a.ID))
}

// latestBackups returns the last backup and the last failure for each remote, which are known without a listing.
func latestBackups(w *model.World, volume string) (out []BackupRow) {
	for t := range w.Transfers.Under(volume) {
		if t.Kind != model.TransferBackup || t.Active() || t.Aborted {
			continue
		}
		row := BackupRow{Volume: volume, Remote: t.Remote, ID: t.Backup, At: t.DataTime(), Problem: t.Problem,
			IsIncremental: t.BaseBackup != "", CanRestore: t.Problem == "" && t.To == nil}
		if s, ok := w.Snapshots.Get(volume, t.Snapshot); ok && s.UUID == t.SnapshotUUID {
			row.Consistency = s.Consistency
		}
		if backingup.MayBeDamaged(w, t) {
			row.Problem = "It or its base is damaged or gone."
		}
		out = append(out, row)
	}
	slices.SortFunc(out, newestBackupFirst)
	return out
}
