package backuprunner

import (
	"context"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/backup"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// claim makes the name of a backup its own. It answers errNotYet then: the next look sees what was stored.
func (s *Shipper) claim(ctx context.Context, store shipping.Store, t *model.Transfer) error {
	if err := store.Put(ctx, backup.Claim(t), []byte(t.SnapshotUUID)); err != nil {
		return err
	}
	// Claims first: a rival removes its claim only after it has written its description.
	taken := false
	for _, prefix := range []string{backup.Claims(t), t.Backup + ".meta"} {
		err := store.List(ctx, prefix, func(o shipping.Object) bool {
			taken = taken || o.Key != backup.Claim(t)
			return !taken
		})
		if err != nil {
			return err
		}
	}
	if taken {
		return apierror.New(v1.FailInvalidBackupConfig, "Remote '%s' has another backup named '%s'.", t.Remote, t.Backup).
			Fix("Where clusters share a bucket, give each its own property BackupShipping/S3KeySuffix.")
	}
	s.with(ctx, t, func(tx *model.Tx, t *model.Transfer) error { backup.Claimed(tx, t); return nil })
	return errNotYet
}
