package backup

import (
	"cmp"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Latest summarizes the backups of a resource. A time is zero if there is no such event.
type Latest struct {
	// Backup is the time of the data in the newest backup, and Remote is where it is stored.
	Backup time.Time
	Remote string
	// InBucket means that the backup is in an S3 bucket, so this cluster can restore and verify it.
	InBucket bool
	// Verified is the time of the last verification or restore test.
	Verified time.Time
	// Problem says why the last backup failed, or that a backup is damaged or overdue.
	Problem string
}

// LatestOf summarizes the finished transfers of a resource.
func LatestOf(w *model.World, d *model.Definition) (out Latest) {
	var failed, succeeded time.Time
	for t := range w.Transfers.Under(d.Name) {
		irrelevant := t.Kind == model.TransferRestore || t.Kind == model.TransferDelete
		switch {
		case t.Active() || t.Aborted || irrelevant: // says nothing about the latest backup
		case t.Problem != "":
			if t.Requested.After(failed) {
				failed, out.Problem = t.Requested, t.Problem
			}
		case t.IsGone:
			if t.Requested.After(failed) {
				failed, out.Problem = t.Requested, "Backup "+t.Backup+" is no longer in its bucket."
			}
		case t.Kind == model.TransferBackup:
			if t.Requested.After(succeeded) {
				succeeded = t.Requested
			}
			if t.DataTime().After(out.Backup) {
				out.Backup, out.Remote, out.InBucket = t.DataTime(), t.Remote, t.To == nil
			}
		case t.Requested.After(out.Verified):
			out.Verified = t.Requested
		}
	}
	if failed.Before(succeeded) {
		out.Problem = ""
	}
	for r := range w.Remotes.All {
		for _, damage := range r.Damage {
			if model.Key(damage.Resource) == model.Key(d.Name) {
				out.Problem = "Backup " + damage.Backup + " is damaged: " + damage.Reason
			}
		}
	}
	if d.BackupOverdue {
		out.Problem = cmp.Or(out.Problem, "There is no intact backup within the RPO.")
	}
	return out
}
