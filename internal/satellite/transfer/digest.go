package transfer

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// addDigest finds and opens a snapshot again, independently of its upload, and reads all of it.
func (t *transfer) addDigest(ctx context.Context, v link.ShipVolume, rep *link.ShipVolumeReport) error {
	snap, err := t.findSnapshot(ctx, v, t.job.Snapshot, v.UUID)
	if err != nil {
		return err
	}
	content, err := t.readContent(ctx, snap)
	rep.Digest, rep.Sum = content.Digest, content.Sum.String()
	if _, isNative := snap.Shipper.(provider.Sender); isNative {
		rep.Used = content.Used.Bytes()
	}
	return err
}

func (t *transfer) readContent(ctx context.Context, snap sourceSnapshot) (shipping.Content, error) {
	disk, done, err := t.openPatiently(ctx, snap)
	if err != nil {
		return shipping.Content{}, err
	}
	content, err := shipping.Digest(ctx, disk)
	return content, errors.Join(err, done(true))
}

// openPatiently retries, because ZFS creates the device of a snapshot asynchronously, and another reader may just be
// hiding it.
func (t *transfer) openPatiently(
	ctx context.Context, snap sourceSnapshot,
) (disk hostio.Disk, done func(bool) error, err error) {
	err = shipping.RequestRetry().Do(ctx, func() (err error) {
		disk, done, err = t.open(ctx, snap.Device, snap.access, false)
		return err
	})
	return disk, done, err
}

// observeChanges prepares a source so that its block sum can be derived from that of its base. After the upload,
// addSum adds that sum to the report, unless the entire snapshot has to be read for it. The caller must call release.
func (t *transfer) observeChanges(
	ctx context.Context, v link.ShipVolume, src *shipping.Source, sizeKiB int64,
) (addSum func(*link.ShipVolumeReport), release func() error) {
	release = func() error { return nil }
	if !t.job.Digest || v.BaseUUID == "" || v.BaseSum == "" {
		return func(*link.ShipVolumeReport) {}, release
	}
	var derive shipping.Deriver
	base, err := shipping.ParseBlockSum(v.BaseSum)
	switch {
	case err != nil:
	case src.Native == nil:
		derive, err = observeBlocks(src, base)
	default:
		derive, release, err = t.observeZFS(ctx, v, src.Native, base, sizeKiB<<10)
	}
	return func(rep *link.ShipVolumeReport) {
		var content shipping.Content
		if err == nil {
			content, err = derive(ctx)
		}
		if err != nil {
			t.m.cfg.Log.Warn("cannot derive the checksum of a snapshot from its changes; reading all of it", "res",
				t.job.Resource, "err", err)
			return
		}
		rep.Sum, rep.Used = content.Sum.String(), content.Used.Bytes()
	}, release
}

var errResized = errors.New("the snapshot and its base have different sizes")

func observeBlocks(src *shipping.Source, base shipping.BlockSum) (shipping.Deriver, error) {
	current, _ := src.Data.(hostio.Disk)
	old, _ := src.Base.(hostio.Disk)
	if current == nil || old == nil || current.Size() != old.Size() {
		return nil, errResized
	}
	return shipping.ObserveBlocks(src, base, current.Size()), nil
}

// observeZFS opens the device of the base snapshot. The caller must call release, also after an error.
func (t *transfer) observeZFS(
	ctx context.Context, v link.ShipVolume, stream *shipping.NativeStream, sum shipping.BlockSum, size int64,
) (derive shipping.Deriver, release func() error, err error) {
	release = func() error { return nil }
	snap, err := t.findSnapshot(ctx, v, v.BaseSnapshot, v.BaseUUID)
	if err != nil {
		return nil, release, err
	}
	old, done, err := t.openPatiently(ctx, snap)
	if err != nil {
		return nil, release, err
	}
	release = func() error { return done(true) }
	if old.Size() != size {
		return nil, release, errResized
	}
	base := shipping.Content{Sum: sum, Used: shipping.LoadUsedMap(v.BaseUsed, size)}
	return shipping.ObserveZFS(stream, old, base, size), release, nil
}

// expectedDigest returns the digest that a restored volume must have, or "" if it is unknown.
func (t *transfer) expectedDigest(ctx context.Context, v link.ShipVolume) (string, error) {
	o := v.Original
	if o == nil {
		return v.Digest, nil
	}
	snap, err := t.findSnapshot(ctx, link.ShipVolume{Number: v.Number, Pool: o.Pool}, o.Snapshot, o.UUID)
	if err != nil {
		return "", err
	}
	content, err := t.readContent(ctx, snap)
	return content.Digest, err
}

// compareContent reads a restored volume back from the storage. It returns the digest and the sum that it has
// compared, each of which is empty if it is unknown.
func (t *transfer) compareContent(
	ctx context.Context, disk hostio.Disk, v link.ShipVolume,
) (digest, sum string, err error) {
	if digest, err = t.expectedDigest(ctx, v); err != nil || digest+v.Sum == "" {
		return "", "", err
	}
	if err := disk.Sync(); err != nil {
		return "", "", fmt.Errorf("cannot sync volume %d: %w", v.Number, err)
	}
	got, err := shipping.Digest(ctx, disk)
	switch {
	case err != nil:
		return "", "", err
	case digest != "" && got.Digest != digest:
		return "", "", contentError(v.Number, got.Digest, digest)
	case v.Sum != "" && got.Sum.String() != v.Sum:
		return "", "", contentError(v.Number, got.Sum.String(), v.Sum)
	}
	return digest, v.Sum, nil
}

func contentError(volume int, got, want string) error {
	return apierror.New(v1.FailNotFoundBackup, "Restored volume %d differs from the snapshot.", volume).
		Because("its digest is %s, but the snapshot had %.50s", got, want).
		Fix("Use another backup. To restore the data anyway, set the controller property %s to false.",
			prop.KeyBackupDigest).Ref(link.RefDamagedContent, strconv.Itoa(volume))
}
