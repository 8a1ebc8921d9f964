package backingup

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/holdfast-storage/holdfast/internal/platform/clockskew"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// RPO returns the recovery point objective of a resource, or 0 if it has none.
func RPO(w *model.World, d *model.Definition) time.Duration {
	text, _ := w.Prop(d, prop.KeyBackupRPO)
	minutes, _ := strconv.Atoi(cmp.Or(text, "0"))
	return time.Duration(minutes) * time.Minute
}

// RPODeadline returns when a resource will violate its RPO, or the zero time if that does not apply. A resource
// without an intact backup counts from its creation. Shipments within the cluster are not backups.
func RPODeadline(w *model.World, d *model.Definition, now time.Time) time.Time {
	var since time.Time
	rpo := RPO(w, d)
	if rpo == 0 {
		return since
	}
	for r := range w.Resources.Under(d.Name) {
		if r.Created != nil && (since.IsZero() || r.Created.Before(since)) {
			since = *r.Created
		}
	}
	if since.IsZero() {
		return since
	}
	var newest time.Time
	for t := range w.Transfers.Under(d.Name) {
		isBackup := t.Kind == model.TransferBackup && t.Remote != model.LocalRemote
		isIntact := !t.Active() && t.Problem == "" && !MayBeDamaged(w, t)
		isNewer := t.DataTime().After(newest) && !clockskew.IsFuture(t.DataTime(), now)
		if isBackup && isIntact && isNewer {
			newest = t.DataTime()
		}
	}
	return cmp.Or(newest, since).Add(rpo)
}

// IsOverdue reports whether a resource violates its RPO.
func IsOverdue(w *model.World, d *model.Definition, now time.Time) bool {
	deadline := RPODeadline(w, d, now)
	return !deadline.IsZero() && !now.Before(deadline)
}

// UpdateOverdue updates Definition.BackupOverdue.
func UpdateOverdue(tx *model.Tx, definition string) {
	if d, ok := tx.Definitions.Get(definition); ok && IsOverdue(tx.World, d, tx.Now) != d.BackupOverdue {
		next := *d
		next.BackupOverdue = !d.BackupOverdue
		tx.PutDefinition(&next)
	}
}

// MayBeDamaged reports whether a backup is damaged or gone, or may be an incremental of a damaged backup.
// A backup that began after the damage was found is never based on it.
func MayBeDamaged(w *model.World, t *model.Transfer) bool {
	if t.IsGone {
		return true
	}
	remote, ok := w.Remotes.Get(t.Remote)
	return ok && slices.ContainsFunc(remote.Damage, func(d model.Damage) bool {
		inChain := t.BaseBackup != "" && model.Key(d.Resource) == model.Key(t.Definition) && t.Requested.Before(d.Since)
		return d.Backup == t.Backup || inChain
	})
}
