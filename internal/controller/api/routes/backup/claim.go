package backup

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Two clusters with one bucket and one schedule choose the same name in the same second. So a backup
// first writes a small object, its claim, and uses the name only if it then finds no other claim and
// no description. Until then a failure removes nothing but the claim.

// Claims is the prefix of all claims to the name of a backup.
func Claims(t *model.Transfer) string { return t.Backup + ".claim-" }

// Claim is the key of a backup's own claim.
func Claim(t *model.Transfer) string { return Claims(t) + t.ID }

// OwnsName tells whether a backup may write and remove the objects of its name.
func OwnsName(t *model.Transfer) bool { return slices.Contains(t.Objects, t.Backup+".meta") }

// Claimed notes that the name of a backup is its own.
func Claimed(tx *model.Tx, t *model.Transfer) {
	s, ok := tx.Snapshots.Get(t.Definition, t.Snapshot)
	n, valid := backupmanifest.ParseManifestKey(t.Backup + ".meta")
	_, _, _, data := backupmanifest.ParseVolume(n.Volume("", 0))
	if !ok || !valid || !data {
		Fail(tx, t, "its snapshot was deleted, or property "+keySuffix+" makes its name invalid", false)
		return
	}
	next := *t
	next.Objects = []string{n.ManifestKey()}
	for _, v := range s.Volumes {
		next.Objects = append(next.Objects, n.Volume("", v.Number))
	}
	next.Objects = append(next.Objects, Claim(t))
	tx.PutTransfer(&next)
}
