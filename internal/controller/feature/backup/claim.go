package backup

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Two clusters that share a bucket and a schedule can choose the same backup name in the same second. A
// backup therefore first reserves its name by writing a small object, the claim. It uses the name only if it
// then finds no other claim and no manifest. Until then, cleanup after a failure removes only the claim.

// ClaimPrefix returns the key prefix of all claims to the name of a backup.
func ClaimPrefix(t *model.Transfer) string { return t.Backup + backupmanifest.ClaimInfix }

// ClaimKey returns the key of the backup's own claim.
func ClaimKey(t *model.Transfer) string { return ClaimPrefix(t) + t.ID }

// OwnsName reports whether a backup may write and delete the objects under its name.
func OwnsName(t *model.Transfer) bool { return slices.Contains(t.Objects, t.Backup+".meta") }

// MarkClaimed records that a backup has won the claim to its name.
func MarkClaimed(tx *model.Tx, t *model.Transfer) {
	s, ok := tx.Snapshots.Get(t.Definition, t.Snapshot)
	n, valid := backupmanifest.ParseManifestKey(t.Backup + ".meta")
	_, _, _, validVolume := backupmanifest.ParseVolumeKey(n.VolumeKey("", 0))
	if !ok || !valid || !validVolume {
		backingup.Fail(tx, t, "its snapshot was deleted, or property "+keyNameSuffix+" makes its name invalid", false)
		return
	}
	next := *t
	next.Objects = []string{n.ManifestKey()}
	for _, v := range s.Volumes {
		next.Objects = append(next.Objects, n.VolumeKey("", v.Number))
	}
	next.Objects = append(next.Objects, ClaimKey(t))
	tx.PutTransfer(&next)
}
