package backup

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// CheckUnencryptedUpload decides whether a remote without a key may write a backup. Encrypted backups in its catalog
// mean that the remote was probably created again without its key, for example after the loss of the database.
func CheckUnencryptedUpload(rem string, c *backupmanifest.Catalog) error {
	refusal := apierror.New(v1.FailInvalidBackupConfig, "Remote '%s' has no encryption key.", rem).
		Fix("Set the key with 'remote modify s3 %s --encryption-key-file FILE', or in Kubernetes as encryption-key "+
			"in the secret of the snapshot class. For unencrypted backups, use another prefix, or set "+
			"allow-unencrypted.", rem)
	if len(c.Encrypted) > 0 {
		return refusal.Because("backup '%s' is encrypted, and the new backup would not be", c.Encrypted[0])
	}
	if len(c.Unfetched) > 0 && len(c.Backups) == 0 {
		id := c.Unfetched[0]
		return refusal.Because("backup '%s' may be encrypted, but cannot be read: %s", id, c.Unreadable[id])
	}
	return nil
}
