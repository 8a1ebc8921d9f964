package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// Device is a snapshot device as observed by a fresh scan.
type Device struct {
	Shipper  provider.Shipper
	Pool     provider.Pool
	State    provider.PoolState
	Snap     provider.Volume
	Observed *provider.ObservedDevice
}

// open opens the contents of a snapshot. The caller must call the returned function to close it, which also
// finalizes a snapshot that was written.
func (t *transfer) open(
	ctx context.Context, d Device, access provider.Access, write bool,
) (hostio.Disk, func(complete bool) error, error) {
	disks := t.m.cfg.Disks
	if disks == nil {
		return nil, nil, apierror.New(v1.FailImplementationError, "This satellite cannot read its volumes.").
			Fix("Report this as a bug.")
	}
	// Only the last of several readers may deactivate the device.
	// ZFS exposes all snapshots of a volume together.
	device, _, _ := strings.Cut(access.Path, "@")
	t.m.addReaders(device, 1)
	release := func(deactivate bool) error {
		if t.m.addReaders(device, -1) > 0 || !deactivate {
			return nil
		}
		return t.runSteps(context.WithoutCancel(ctx), access.Close)
	}
	if err := t.runSteps(ctx, access.Open); err != nil {
		return nil, nil, errors.Join(err, release(false))
	}
	disk, err := disks.OpenDisk(ctx, access.Path, write)
	if err == nil && !write && disk.Size() < d.Observed.SizeKiB<<10 {
		// The missing part would be restored as zeros, and no checksum would show it.
		err = errors.Join(
			fmt.Errorf("%s has %d KiB instead of %d KiB", access.Path, disk.Size()>>10, d.Observed.SizeKiB),
			disk.Close())
	}
	if err != nil {
		return nil, nil, errors.Join(err, release(true))
	}
	return disk, func(complete bool) error {
		if complete && write {
			if err := disk.Sync(); err != nil {
				return errors.Join(fmt.Errorf("cannot sync %s: %w", access.Path, err), disk.Close(), release(false))
			}
		}
		if err := disk.Close(); err != nil || (!complete && write) {
			return errors.Join(err, release(false))
		}
		return release(true)
	}, nil
}

// upload uploads one volume of a snapshot as an object.
func (t *transfer) upload(ctx context.Context, v link.ShipVolume) (rep link.ShipVolumeReport, err error) {
	src, rep, done, err := t.openSource(ctx, v)
	if err != nil {
		return rep, err
	}
	defer func() { err = errors.Join(err, done()) }()
	addDerivedSum, release := t.observeChanges(ctx, v, &src, rep.SizeKiB)
	defer func() { err = errors.Join(err, release()) }()
	s := shipping.Sender{
		Store:       t.store,
		MaxParts:    t.job.Remote.Capabilities.MaxParts,
		Unsegmented: !t.job.Segments,
		Encrypt:     t.job.Encrypt,
		Save:        t.uploadSaver(ctx, v),
		OnRead:      func(n int64) { t.readBytes.Add(n) },
		OnSent:      func(n int64) { t.throttle(ctx, n) },
	}
	sent, err := s.Send(ctx, v.Objects[0].Key, src, loadProgress[shipping.Progress](ctx, t, v))
	if err != nil {
		return rep, err
	}
	addDerivedSum(&rep)
	rep.Bytes, rep.DataKey = sent.Bytes, sent.DataKey
	for _, p := range sent.Parts {
		rep.Parts = append(rep.Parts,
			link.ShipPart{Bytes: p.Bytes, Sum: p.Sum, Segment: p.Segment, ChunkBytes: p.ChunkBytes})
	}
	return rep, nil
}

// openSource opens a snapshot volume for sending and, for an incremental transfer, its base snapshot. done
// closes both.
func (t *transfer) openSource(
	ctx context.Context, v link.ShipVolume,
) (src shipping.Source, rep link.ShipVolumeReport, done func() error, err error) {
	snap, base, err := t.findWithBase(ctx, v)
	if err != nil {
		return src, rep, nil, err
	}
	done = func() error { return nil }
	if src.Native, err = t.nativeStream(ctx, snap, base); err == nil && src.Native == nil {
		src, done, err = t.openBlocks(ctx, snap, base)
	}
	t.totalBytes.Add(src.Bytes())
	rep = link.ShipVolumeReport{
		Number:       v.Number,
		Suffix:       v.Suffix,
		SizeKiB:      snap.Observed.SizeKiB,
		AllocatedKiB: snap.Observed.AllocatedKiB,
	}
	if err == nil && src.Native != nil {
		// The size that ZFS reports for a snapshot excludes the blocks that it shares with its volume.
		rep.AllocatedKiB, err = t.nativeKiB(ctx, snap)
	}
	return src, rep, done, err
}

// openBlocks opens the devices of a snapshot and of its base, if it has a base. done closes them.
func (t *transfer) openBlocks(
	ctx context.Context, snap, base sourceSnapshot,
) (src shipping.Source, done func() error, err error) {
	var closeSnap, closeBase func(bool) error
	if snap.disk, closeSnap, err = t.open(ctx, snap.Device, snap.access, false); err != nil {
		return src, nil, err
	}
	src.Data, done = snap.disk, func() error { return closeSnap(true) }
	if base.Observed != nil {
		if base.disk, closeBase, err = t.open(ctx, base.Device, base.access, false); err != nil {
			return src, nil, errors.Join(err, done())
		}
		src.Base, done = base.disk, func() error { return errors.Join(closeBase(true), closeSnap(true)) }
		// The kernel would otherwise read beyond each changed range, by up to several times its length.
		for _, disk := range []hostio.Disk{snap.disk, base.disk} {
			if d, ok := disk.(hostio.ReadaheadDisabler); ok {
				d.DisableReadahead()
			}
		}
	}
	if src.Extents, err = t.extents(ctx, snap, base); err != nil {
		return src, nil, errors.Join(err, done())
	}
	return src, done, nil
}

// sourceSnapshot is a complete snapshot with the expected UUID. The zero value means no snapshot.
type sourceSnapshot struct {
	Device
	access provider.Access
	// disk is nil until the device is opened.
	disk hostio.Disk
}

// findWithBase finds the job's snapshot and, if the volume names a base, that snapshot too.
func (t *transfer) findWithBase(ctx context.Context, v link.ShipVolume) (snap, base sourceSnapshot, err error) {
	snap, err = t.findSnapshot(ctx, v, t.job.Snapshot, v.UUID)
	if err == nil && v.BaseUUID != "" {
		base, err = t.findSnapshot(ctx, v, v.BaseSnapshot, v.BaseUUID)
	}
	return snap, base, err
}

func (t *transfer) findSnapshot(ctx context.Context, v link.ShipVolume, snapshot, uuid string) (sourceSnapshot, error) {
	d, err := t.findSnapshotDevice(ctx, v, snapshot, uuid)
	if err != nil {
		return sourceSnapshot{}, err
	}
	access, err := d.Shipper.PlanRead(d.Pool, d.Snap, d.Observed)
	return sourceSnapshot{Device: d, access: access}, err
}

// download restores one volume of a snapshot from its objects.
func (t *transfer) download(ctx context.Context, v link.ShipVolume) (rep link.ShipVolumeReport, err error) {
	var d Device
	var access provider.Access
	err = t.m.cfg.WithRoom(ctx, t.job.Resource, func() (err error) {
		d, err = t.findSnapshotDevice(ctx, v, t.job.Snapshot, v.UUID)
		if err == nil {
			access, err = t.planTarget(ctx, v, d)
		}
		return err
	})
	if err != nil {
		return rep, err
	}
	if access.Path == "" {
		// An earlier attempt has completed the snapshot, and has compared the sum before that.
		rep.SizeKiB, rep.Sum = d.Observed.SizeKiB, v.Sum
		return rep, nil
	}
	defer func() {
		// Scan again. According to an earlier scan, a complete snapshot would be lost, and an incomplete one
		// would need no cleanup.
		_, scanErr := t.findSnapshotDevice(t.m.cfg.Lifetime, v, t.job.Snapshot, v.UUID)
		err = cmp.Or(err, scanErr)
	}()
	from, err := t.resumePosition(ctx, v, d, access)
	if err != nil {
		return rep, err
	}
	disk, done, err := t.open(ctx, d, access, true)
	if err != nil {
		return rep, err
	}
	// An earlier attempt may have been interrupted while it zeroed a chunk, or may have replayed a journal.
	mayHaveStrayData := access.UnzeroedChunkBytes > 0 || t.job.CheckFileSystem
	if mayHaveStrayData && d.Observed != nil && v.BaseUUID == "" {
		err = disk.ZeroRange(0, disk.Size())
	}
	if err == nil {
		err = t.receive(ctx, v, writeTarget(disk, access), disk.Size(), from,
			progressSaver[downloadProgress](ctx, t, v, disk.Sync))
	}
	if err == nil && t.job.Digest {
		rep.Digest, rep.Sum, err = t.compareContent(ctx, disk, v)
	}
	if err == nil && t.job.CheckFileSystem {
		// Check before the snapshot is taken, because replaying a journal writes and a ZFS snapshot is
		// read-only.
		rep.FileSystem, err = t.checkFileSystem(ctx, v.Number, access.Path)
	}
	rep.SizeKiB = disk.Size() / 1024
	return rep, errors.Join(err, done(err == nil))
}

// planTarget plans write access to a snapshot device. The device starts out zeroed or as a copy of the base
// snapshot.
func (t *transfer) planTarget(ctx context.Context, v link.ShipVolume, d Device) (provider.Access, error) {
	if v.BaseUUID == "" {
		return d.Shipper.PlanReceive(d.Pool, d.State, d.Snap, d.Observed)
	}
	base, err := t.findSnapshotDevice(ctx, v, v.BaseSnapshot, v.BaseUUID)
	if err != nil {
		return provider.Access{}, err
	}
	receiver, ok := d.Shipper.(provider.IncrementalReceiver)
	if !ok {
		return provider.Access{}, apierror.New(v1.FailSnapshotsNotSupported,
			"Storage pool '%s' cannot receive an incremental snapshot.", d.Pool.Name).
			Because("the pool is of kind %s", d.Pool.Kind).
			Fix("Send a full snapshot with 'backup ship --full'.").Ref("StorPool", d.Pool.Name)
	}
	return receiver.PlanReceiveIncremental(d.Pool, d.State, d.Snap, d.Observed, base.Snap, base.Observed)
}

// writeTarget returns the target through which a snapshot's disk is written.
func writeTarget(disk hostio.Disk, access provider.Access) shipping.Target {
	if access.UnzeroedChunkBytes == 0 {
		return disk
	}
	return shipping.ZeroingTarget(disk, access.UnzeroedChunkBytes, disk.Size())
}

// receive reads the objects of a volume in order, starting at from. If to is nil, it only verifies them. If
// onProgress is not nil, it is called with each new position.
func (t *transfer) receive(
	ctx context.Context, v link.ShipVolume, to shipping.Target, size int64, from downloadProgress,
	onProgress func(downloadProgress) error,
) error {
	t.readBytes.Add(from.completedBytes(v))
	for _, o := range v.Objects[from.objectIndex(v):] {
		r := shipping.Receiver{Store: t.store, OnReceived: func(n int64) { t.throttle(ctx, n); t.readBytes.Add(n) }}
		r.DataKey = o.DataKey
		if o.Key == from.Key {
			r.From = from.Checkpoint
		}
		if onProgress != nil {
			r.OnCheckpoint = func(m shipping.Checkpoint) error { return onProgress(downloadProgress{o.Key, m}) }
			if err := r.OnCheckpoint(r.From); err != nil {
				return err
			}
		}
		var parts []shipping.Part
		for _, p := range o.Parts {
			parts = append(parts,
				shipping.Part{Bytes: p.Bytes, Sum: p.Sum, Segment: p.Segment, ChunkBytes: p.ChunkBytes})
		}
		// An earlier attempt may have left data anywhere, so the target is never treated as zeroed.
		if err := r.Receive(ctx, o.Key, parts, to, size, false); err != nil {
			return explainReadError(o.Key, err)
		}
	}
	return nil
}

// explainReadError adds a correction to an error from reading a backup.
func explainReadError(key string, err error) error {
	if apiErr, ok := apierror.As(err); ok && !errors.Is(err, shipping.ErrNotFound) {
		return apiErr
	}
	apiErr := apierror.New(v1.FailNotFoundBackup, "Cannot read the backup.").Because("%v", err).Wrap(err)
	switch {
	case errors.Is(err, shipping.ErrDamaged):
		return apiErr.Ref(link.RefDamagedObject, key).
			Fix("Use another backup and delete this one: object %s is corrupt.", key)
	case errors.Is(err, shipping.ErrNotFound):
		return apiErr.Ref(link.RefDamagedObject, key).Fix("Use another backup: object %s is missing.", key)
	case errors.Is(err, shipping.ErrUnsupportedFormat):
		return apiErr.Fix("Decompress object %s with zstd and restore it with the tool that created it.", key)
	case errors.Is(err, shipping.ErrTooSmall):
		return apiErr.Fix("Use another backup: object %s does not match its manifest.", key)
	}
	return apiErr.Fix("Check that the remote is reachable from this node, and run the command again.")
}

func (t *transfer) findSnapshotDevice(ctx context.Context, v link.ShipVolume, snapshot, uuid string) (Device, error) {
	return t.m.cfg.FindSnapshot(ctx, t.job.Resource, v, snapshot, uuid)
}

func (t *transfer) runSteps(ctx context.Context, steps []provider.Step) error {
	return t.m.cfg.RunSteps(ctx, t.job.Resource, steps)
}
