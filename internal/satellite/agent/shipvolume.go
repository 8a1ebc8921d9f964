package agent

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// shipDevice is the device of a snapshot, as it was just observed.
type shipDevice struct {
	keeper provider.Shipper
	pool   provider.Pool
	state  provider.PoolState
	snap   provider.Volume
	have   *provider.Observed
}

// find looks at the storage for the device of a snapshot.
func (w *shipWork) find(ctx context.Context, v link.ShipVolume, snapshot, uuid string) (d shipDevice, err error) {
	spec := link.Resource{Name: link.SnapshotsOf(w.job.Resource), Snapshots: []link.Snapshot{{Volumes: []link.SnapshotVolume{{Pool: v.Pool}}}}}
	w.a.mu.Lock()
	pools := maps.Clone(w.a.pools)
	w.a.mu.Unlock()
	look := &walk{a: w.a, ctx: ctx, spec: spec, view: w.a.observeFor(ctx, spec, pools, w.a.freshNeed(spec, pools))}
	pool, prov, obs, err := look.poolOf(piece{volume: v.Number, suffix: v.Suffix, pool: v.Pool})
	if err != nil {
		return d, err
	}
	keeper, able := prov.(provider.Shipper)
	if !able {
		return d, apierror.New(v1.FailSnapshotsNotSupported, "Snapshots in storage pool '%s' cannot be shipped.", pool.Name).
			Because("its kind is %s", pool.Kind).Fix("Use a pool of kind %s.", capability.Names(capability.Ships|capability.Thin)).Ref("StorPool", pool.Name)
	}
	name := keeper.SnapshotName(StorageName(w.job.Resource, v.Suffix, v.Number), snapshot)
	return shipDevice{keeper: keeper, pool: pool, state: obs.Pools[pool.Name], snap: provider.Volume{UUID: uuid, Name: name, SizeKiB: max(v.SizeKiB, 1)},
		have: found(obs, pool.Name, name)}, nil
}

// open makes the content of a snapshot accessible. The caller closes it, which is what makes a
// written one complete.
func (w *shipWork) open(ctx context.Context, d shipDevice, way provider.Access, write bool) (hostio.Disk, func(complete bool) error, error) {
	disks := w.a.cfg.Disks
	if disks == nil {
		return nil, nil, apierror.New(v1.FailImplError, "This satellite cannot read its volumes.").Fix("Report this as a defect.")
	}
	if err := w.steps(ctx, d, way.Open); err != nil {
		return nil, nil, err
	}
	disk, err := disks.OpenDisk(ctx, way.Path, write)
	if err == nil && !write && disk.Size() < d.have.SizeKiB<<10 {
		// The missing part would be restored as zeros, and no checksum would show it.
		err = errors.Join(fmt.Errorf("%s has %d KiB instead of %d KiB", way.Path, disk.Size()>>10, d.have.SizeKiB), disk.Close())
	}
	if err != nil {
		return nil, nil, errors.Join(err, w.steps(context.WithoutCancel(ctx), d, way.Close))
	}
	return disk, func(complete bool) error {
		if complete && write {
			if err := disk.Sync(); err != nil {
				return errors.Join(fmt.Errorf("make %s durable: %w", way.Path, err), disk.Close())
			}
		}
		if err := disk.Close(); err != nil || !complete && write {
			return err
		}
		return w.steps(context.WithoutCancel(ctx), d, way.Close)
	}, nil
}

func (w *shipWork) steps(ctx context.Context, d shipDevice, steps []provider.Step) error {
	for _, st := range steps {
		if err := w.a.step(ctx, w.job.Resource, plannedStep{Step: st, layer: v1.LayerTypeStorage}); err != nil {
			return stepFault(w.job.Resource, plannedStep{Step: st, volume: -1}, err)
		}
	}
	return nil
}

// upload makes an object of one volume of a snapshot.
func (w *shipWork) upload(ctx context.Context, v link.ShipVolume) (rep link.ShipVolumeReport, err error) {
	src, rep, done, err := w.source(ctx, v)
	if err != nil {
		return rep, err
	}
	defer func() { err = errors.Join(err, done()) }()
	s := shipping.Sender{Store: w.store, Save: keepProgress[shipping.Progress](ctx, w, v, nil), Read: func(n int64) { w.looked.Add(n) }, Sent: func(n int64) { w.went(ctx, n) }}
	sent, err := s.Send(ctx, v.Objects[0].Key, src, keptProgress[shipping.Progress](ctx, w, v))
	if err != nil {
		return rep, err
	}
	rep.Bytes = sent.Bytes
	for _, p := range sent.Parts {
		rep.Parts = append(rep.Parts, link.ShipPart{Bytes: p.Bytes, Sum: p.Sum})
	}
	return rep, nil
}

// source opens a volume of a snapshot to be sent, and the earlier snapshot from which only the
// differences are sent. done closes both.
func (w *shipWork) source(ctx context.Context, v link.ShipVolume) (src shipping.Source, rep link.ShipVolumeReport, done func() error, err error) {
	now, base, err := w.findWithBase(ctx, v)
	if err != nil {
		return src, rep, nil, err
	}
	done = func() error { return nil }
	if src.Native, err = w.native(ctx, now, base); err == nil && src.Native == nil {
		src, done, err = w.blocks(ctx, now, base)
	}
	w.total.Add(src.Bytes())
	rep = link.ShipVolumeReport{Number: v.Number, Suffix: v.Suffix, SizeKiB: now.have.SizeKiB, AllocatedKiB: now.have.AllocatedKiB}
	if err == nil && src.Native != nil {
		// What ZFS counts for a snapshot leaves out the blocks that it shares with its volume.
		rep.AllocatedKiB, err = w.nativeKiB(ctx, now)
	}
	return src, rep, done, err
}

// blocks opens the devices of a snapshot and of its base, if it has a base. done closes them.
func (w *shipWork) blocks(ctx context.Context, now, base readable) (src shipping.Source, done func() error, err error) {
	var closeNow, closeBase func(bool) error
	if now.disk, closeNow, err = w.open(ctx, now.shipDevice, now.way, false); err != nil {
		return src, nil, err
	}
	src.Data, done = now.disk, func() error { return closeNow(true) }
	if base.have != nil {
		if base.disk, closeBase, err = w.open(ctx, base.shipDevice, base.way, false); err != nil {
			return src, nil, errors.Join(err, done())
		}
		src.Base, done = base.disk, func() error { return errors.Join(closeBase(true), closeNow(true)) }
	}
	if src.Extents, err = w.extents(ctx, now, base); err != nil {
		return src, nil, errors.Join(err, done())
	}
	return src, done, nil
}

// readable is a snapshot that is complete and has the wanted identity; the zero value is no snapshot.
type readable struct {
	shipDevice
	way provider.Access
	// disk is nil until the device is opened.
	disk hostio.Disk
}

// findWithBase finds the job's snapshot and, if the volume names a base, that snapshot too.
func (w *shipWork) findWithBase(ctx context.Context, v link.ShipVolume) (now, base readable, err error) {
	now, err = w.findSnapshot(ctx, v, w.job.Snapshot, v.UUID)
	if err == nil && v.BaseUUID != "" {
		base, err = w.findSnapshot(ctx, v, v.BaseSnapshot, v.BaseUUID)
	}
	return now, base, err
}

func (w *shipWork) findSnapshot(ctx context.Context, v link.ShipVolume, snapshot, uuid string) (readable, error) {
	d, err := w.find(ctx, v, snapshot, uuid)
	if err != nil {
		return readable{}, err
	}
	way, err := d.keeper.PlanRead(d.pool, d.snap, d.have)
	return readable{shipDevice: d, way: way}, err
}

// download makes one volume of a snapshot out of objects.
func (w *shipWork) download(ctx context.Context, v link.ShipVolume) (rep link.ShipVolumeReport, err error) {
	d, err := w.find(ctx, v, w.job.Snapshot, v.UUID)
	if err != nil {
		return rep, err
	}
	way, err := w.target(ctx, v, d)
	if err != nil {
		return rep, err
	}
	if way.Path == "" {
		rep.SizeKiB = d.have.SizeKiB
		return rep, nil
	}
	from, err := w.resumeAt(ctx, v, d, way)
	if err != nil {
		return rep, err
	}
	disk, done, err := w.open(ctx, d, way, true)
	if err != nil {
		return rep, err
	}
	if way.UnzeroedChunk > 0 && d.have != nil && v.BaseUUID == "" {
		// A loss of power may have cut off the zeroing of a chunk.
		err = disk.Clear(0, disk.Size())
	}
	if err == nil {
		err = w.receive(ctx, v, writable(disk, way), disk.Size(), from, keepProgress[downloaded](ctx, w, v, disk.Sync))
	}
	if err == nil && w.job.Check {
		// A ZFS snapshot is read-only, and replaying a journal writes: so before the snapshot is taken.
		rep.FileSystem, err = w.checkFileSystem(ctx, v.Number, way.Path)
	}
	rep.SizeKiB = disk.Size() / 1024
	if err = errors.Join(err, done(err == nil)); err != nil {
		return rep, err
	}
	// By the observation from before the download, the snapshot would be reported as vanished.
	_, err = w.find(ctx, v, w.job.Snapshot, v.UUID)
	return rep, err
}

// target is the way to write a snapshot: it begins with zeroes, or like an earlier one.
func (w *shipWork) target(ctx context.Context, v link.ShipVolume, d shipDevice) (provider.Access, error) {
	if v.BaseUUID == "" {
		return d.keeper.PlanReceive(d.pool, d.state, d.snap, d.have)
	}
	base, err := w.find(ctx, v, v.BaseSnapshot, v.BaseUUID)
	if err != nil {
		return provider.Access{}, err
	}
	able, ok := d.keeper.(provider.IncrementalReceiver)
	if !ok {
		return provider.Access{}, apierror.New(v1.FailSnapshotsNotSupported, "Storage pool '%s' cannot take a part of a snapshot.", d.pool.Name).
			Because("its kind is %s", d.pool.Kind).Fix("Send all of it: 'backup ship --full'.").Ref("StorPool", d.pool.Name)
	}
	return able.PlanReceiveIncremental(d.pool, d.state, d.snap, d.have, base.snap, base.have)
}

// writable is the target that a snapshot's disk is written through.
func writable(disk hostio.Disk, way provider.Access) shipping.Target {
	if way.UnzeroedChunk == 0 {
		return disk
	}
	return shipping.WholeChunks(disk, way.UnzeroedChunk, disk.Size())
}

// receive reads the objects of a volume in their order, from a position on; without a target it only
// checks them. passed is told of later positions, unless it is nil.
func (w *shipWork) receive(ctx context.Context, v link.ShipVolume, to shipping.Target, size int64, from downloaded, passed func(downloaded) error) error {
	w.looked.Add(from.bytes(v))
	for _, o := range v.Objects[from.index(v):] {
		r := shipping.Receiver{Store: w.store, Got: func(n int64) { w.went(ctx, n); w.looked.Add(n) }}
		if o.Key == from.Key {
			r.From = from.Mark
		}
		if passed != nil {
			r.Passed = func(m shipping.Mark) error { return passed(downloaded{o.Key, m}) }
			if err := r.Passed(r.From); err != nil {
				return err
			}
		}
		var parts []shipping.Part
		for _, p := range o.Parts {
			parts = append(parts, shipping.Part{Bytes: p.Bytes, Sum: p.Sum})
		}
		// What an earlier try has left may be anywhere, so that nothing counts as fresh.
		if err := r.Receive(ctx, o.Key, parts, to, size, false); err != nil {
			return explainShip(o.Key, err)
		}
	}
	return nil
}

// explainShip says what to do about a backup that cannot be read.
func explainShip(key string, err error) error {
	if f, ok := apierror.As(err); ok && !errors.Is(err, shipping.ErrNotFound) {
		return f
	}
	f := apierror.New(v1.FailNotFoundBackup, "The backup cannot be read.").Because("%v", err).Wrap(err)
	switch {
	case errors.Is(err, shipping.ErrDamaged):
		return f.Ref(link.RefDamagedObject, key).
			Fix("Use another backup, and delete this one: object %s is not as it was written.", key)
	case errors.Is(err, shipping.ErrNotFound):
		return f.Ref(link.RefDamagedObject, key).Fix("Use another backup: object %s is missing.", key)
	case errors.Is(err, shipping.ErrForeign):
		return f.Fix("Unpack object %s with zstd, and restore it with the tool that made it.", key)
	case errors.Is(err, shipping.ErrTooSmall):
		return f.Fix("Use another backup: object %s does not fit to its description.", key)
	}
	return f.Fix("Check that the remote can be reached from this node, and repeat the command.")
}
