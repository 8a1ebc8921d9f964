package effects

import (
	"context"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// claimName reserves the name of a backup on the remote by writing a claim object; see backup.ClaimKey. On
// success it returns errRetryLater, so that the next poll works with the updated transfer.
func (s *Runner) claimName(ctx context.Context, store shipping.Store, t *model.Transfer) error {
	if err := store.Put(ctx, backup.ClaimKey(t), []byte(t.SnapshotUUID)); err != nil {
		return err
	}
	// List claims first, because a competing writer removes its claim only after it has written its manifest.
	taken := false
	for _, prefix := range []string{backup.ClaimPrefix(t), t.Backup + ".meta"} {
		err := store.List(ctx, prefix, func(o shipping.Object) bool {
			taken = taken || o.Key != backup.ClaimKey(t)
			return !taken
		})
		if err != nil {
			return err
		}
	}
	if taken {
		return apierror.New(v1.FailInvalidBackupConfig, "Remote '%s' already has a backup named '%s'.",
			t.Remote, t.Backup).
			Fix("If clusters share a bucket, give each a different value for the property BackupShipping/S3KeySuffix.")
	}
	s.updateTransfer(ctx, t, func(tx *model.Tx, t *model.Transfer) error { backup.MarkClaimed(tx, t); return nil })
	return errRetryLater
}
