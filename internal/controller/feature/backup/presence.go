package backup

import (
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// isStoredInBucket reports whether a transfer has completed a backup to S3.
func isStoredInBucket(t *model.Transfer) bool {
	isUpload := t.Kind == model.TransferBackup && t.To == nil && t.Remote != model.LocalRemote
	return isUpload && !t.Active() && t.Problem == "" && t.Ended != nil
}

// BucketsInUse returns the S3 remotes that have received a backup, and whether an RPO depends on each.
func BucketsInUse(w *model.World) map[string]bool {
	out := map[string]bool{}
	for t := range w.Transfers.All {
		d, isDefined := w.Definitions.Get(t.Definition)
		if r, exists := w.Remotes.Get(t.Remote); exists && isDefined && isStoredInBucket(t) {
			out[r.Name] = out[r.Name] || backingup.RPO(w, d) > 0
		}
	}
	return out
}

// recordPresence updates Transfer.IsGone from a listing of the objects under a prefix.
func recordPresence(tx *model.Tx, remote, prefix string, c *backupmanifest.Catalog) {
	listed := map[string]bool{}
	for i := range c.Backups {
		listed[c.Backups[i].ID()] = true
	}
	for _, t := range slices.Collect(tx.Transfers.All) {
		isCovered := model.Key(t.Remote) == model.Key(remote) && strings.HasPrefix(t.Backup, prefix)
		if !isCovered || !isStoredInBucket(t) || !t.Ended.Before(c.ListedAt) {
			continue
		}
		_, isUnreadable := c.Unreadable[t.Backup]
		if isGone := !listed[t.Backup] && !isUnreadable; isGone != t.IsGone {
			next := *t
			next.IsGone = isGone
			tx.PutTransfer(&next)
		}
	}
}
