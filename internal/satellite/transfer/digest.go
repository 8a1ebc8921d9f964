package transfer

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// snapshotDigest finds and opens a snapshot again, independently of its upload, and reads all of it.
func (t *transfer) snapshotDigest(ctx context.Context, v link.ShipVolume) (string, error) {
	snap, err := t.findSnapshot(ctx, v, t.job.Snapshot, v.UUID)
	if err != nil {
		return "", err
	}
	var disk hostio.Disk
	var done func(bool) error
	// ZFS creates the device of a snapshot asynchronously, and another reader may just be hiding it.
	err = shipping.RequestRetry().Do(ctx, func() (err error) {
		disk, done, err = t.open(ctx, snap.Device, snap.access, false)
		return err
	})
	if err != nil {
		return "", err
	}
	digest, err := shipping.Digest(ctx, disk)
	return digest, errors.Join(err, done(true))
}

// compareDigest reads a restored volume back from the storage.
func compareDigest(ctx context.Context, disk hostio.Disk, v link.ShipVolume) error {
	if err := disk.Sync(); err != nil {
		return fmt.Errorf("cannot sync volume %d: %w", v.Number, err)
	}
	digest, err := shipping.Digest(ctx, disk)
	if err != nil || digest == v.Digest {
		return err
	}
	return apierror.New(v1.FailNotFoundBackup, "Restored volume %d differs from the snapshot.", v.Number).
		Because("its digest is %s, but the snapshot had %.40s", digest, v.Digest).
		Fix("Use another backup. To restore the data anyway, set the controller property %s to false.",
			prop.KeyBackupDigest).Ref(link.RefDamagedContent, strconv.Itoa(v.Number))
}
