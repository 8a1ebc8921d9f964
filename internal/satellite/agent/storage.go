package agent

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// poolDevice is one device that a volume needs from a pool: its data device or one of its parts.
type poolDevice struct {
	volume  int
	suffix  string
	pool    string
	uuid    string
	sizeKiB int64
	props   map[string]string
	// create, remove and takeOver are the grants from the controller.
	create, remove, takeOver bool
	// trash requests that a device that is removed keeps its data under another name.
	trash bool
	// release requests that a device in a shared pool is deactivated on this node.
	release bool
	// from is the snapshot from which the device is restored, or nil.
	from *link.Origin
}

// poolDevices returns the devices that a volume needs from pools, starting with the data device. An NVMe
// initiator has no local data device.
func (w *planner) poolDevices(v link.Volume) ([]poolDevice, error) {
	goal := w.goal(&v)
	data := poolDevice{
		volume:   v.Number,
		pool:     v.Pool,
		uuid:     v.UUID,
		sizeKiB:  v.SizeKiB,
		props:    v.Props,
		create:   v.Create,
		from:     v.From,
		takeOver: v.TakeOver,
		release:  v.Release,
		remove:   goal != layer.GoalUp && goal != layer.GoalKeepDisk,
	}
	parts := map[string]link.Part{}
	for _, p := range v.Parts {
		parts[p.Suffix] = p
	}
	if !data.remove {
		if err := w.computeSizes(&v, &data, parts); err != nil {
			return nil, err
		}
	}
	out := make([]poolDevice, 0, 1+len(v.Parts))
	if !w.isInitiator() {
		out = append(out, data)
	}
	for _, p := range v.Parts {
		got := parts[p.Suffix]
		out = append(out, poolDevice{
			volume:   v.Number,
			suffix:   p.Suffix,
			pool:     p.Pool,
			uuid:     v.UUID + p.Suffix,
			sizeKiB:  got.SizeKiB,
			props:    p.Props,
			create:   v.Create,
			remove:   data.remove,
			takeOver: v.TakeOver,
		})
	}
	return out, nil
}

// computeSizes walks down the stack to compute the sizes of the data device and the parts.
func (w *planner) computeSizes(v *link.Volume, data *poolDevice, parts map[string]link.Part) error {
	size := v.SizeKiB
	for i := len(w.initiatorLayers) - 1; i >= 0 && !v.Gross; i-- {
		var err error
		if size, err = w.initiatorLayers[i].layer.LowerKiB(&w.spec, v, size); err != nil {
			return err
		}
	}
	for _, l := range slices.Backward(w.layers) {
		layerParts, err := l.layer.Parts(&w.spec, v, size)
		if err != nil {
			return err
		}
		for _, p := range layerParts {
			if have, ok := parts[p.Suffix]; ok && have.SizeKiB == 0 {
				have.SizeKiB = p.SizeKiB
				parts[p.Suffix] = have
			}
		}
		if v.Gross {
			continue
		}
		if size, err = l.layer.LowerKiB(&w.spec, v, size); err != nil {
			return err
		}
	}
	data.sizeKiB = size
	return nil
}

// planDevice plans one pool device. It also returns the device as it was observed.
func (w *planner) planDevice(pd poolDevice) (layer.Device, *provider.ObservedDevice, []plannedStep, error) {
	pool, prov, obs, err := w.poolOf(pd)
	if err != nil {
		return layer.Device{}, nil, nil, err
	}
	state, scanned := obs.Pools[pool.Name]
	if !scanned {
		return layer.Device{}, nil, nil, notScannedError(pool)
	}
	wasCopied := pd.from != nil && pd.from.Copied
	mayCreate := pd.create && !w.completed[pd.uuid] && !wasCopied
	want := provider.Volume{
		UUID:      pd.uuid,
		Name:      StorageName(w.spec.Name, pd.suffix, pd.volume),
		SizeKiB:   pd.sizeKiB,
		Props:     pd.props,
		MayCreate: mayCreate,
		TakeOver:  pd.takeOver && !w.completed[pd.uuid],
	}
	if w.spec.NVMe != nil && !w.spec.Inactive {
		want.Export = &provider.Export{NVMe: w.spec.NVMe, Volume: pd.volume}
	}
	have := cmp.Or(findDevice(obs, pool.Name, want.UUID), findDevice(obs, pool.Name, want.Name))
	if pd.remove && state.DeleteErr() != nil {
		return layer.Device{}, have, nil, state.Err
	}
	if !pd.remove && have == nil && state.Err != nil {
		return layer.Device{}, have, nil, withShortage(state.Err, pool.Name)
	}
	if have != nil && have.Err != nil {
		return layer.Device{}, have, nil, have.Err
	}
	if pd.remove {
		have = w.withHiddenUser(have)
	}
	steps, handled, err := w.trashSteps(pd, want, have)
	if !handled && err == nil {
		steps, err = w.deviceSteps(pd, pool, prov, state, want, have)
	}
	if err != nil {
		return layer.Device{}, have, nil, err
	}
	if w.preview && needsTakeOver(want, have) {
		// The device already exists and will be adopted.
		adopted := *have
		adopted.UUID = want.UUID
		have = &adopted
	}
	device := w.layerDevice(pd, pool, have, len(steps) > 0)
	if differ, ok := prov.(provider.Differ); ok && device.Present && device.Thin && w.a.cfg.Disks != nil {
		device.Blocks = storageBlocks{agent: w.a, differ: differ, pool: pool, device: have}
	}
	if device.Thin && pd.suffix == "" && state.Space.TotalKiB > 0 {
		if w.thinSpace == nil {
			w.thinSpace = map[int]layer.ThinSpace{}
		}
		w.thinSpace[pd.volume] = layer.ThinSpace{FreeKiB: state.Space.FreeKiB, TotalKiB: state.Space.TotalKiB,
			UnallocatedKiB: device.SizeKiB - device.AllocatedKiB, ChunkKiB: state.Space.ChunkKiB}
	}
	return device, have, w.annotateStorageSteps(pd, prov, steps), nil
}

func notScannedError(pool provider.Pool) error {
	return apierror.New(v1.FailStoragePoolConfigurationError, "Storage pool '%s' has not been scanned yet.", pool.Name).
		Because("it was just added to the satellite").
		Fix("No action is required. The satellite continues automatically.")
}

func (w *planner) annotateStorageSteps(pd poolDevice, prov provider.Provider, steps []provider.Step) []plannedStep {
	var explain func(hostio.Cmd, hostio.Result) error
	if e, ok := prov.(provider.Explainer); ok {
		explain = e.Explain
	}
	out := make([]plannedStep, 0, len(steps))
	for _, st := range steps {
		out = append(out,
			plannedStep{Step: st, volume: pd.volume, layer: v1.LayerTypeStorage, pool: pd.pool, explain: explain})
	}
	return out
}

func (w *planner) poolOf(pd poolDevice) (provider.Pool, provider.Provider, provider.Observation, error) {
	var zero provider.Observation
	pool, ok := w.view.pools[pd.pool]
	if !ok {
		return provider.Pool{}, nil, zero, apierror.New(v1.FailNotFoundStoragePool,
			"Volume %d of resource '%s' is in storage pool '%s', which does not exist on this node.",
			pd.volume, w.spec.Name, pd.pool).Fix("Create the storage pool, or delete the resource on this node.")
	}
	s, ok := w.a.scannerByKind[pool.Kind]
	if !ok {
		return provider.Pool{}, nil, zero, unsupportedKindError(pool.Kind)
	}
	o := w.view.storage[s]
	if o.err != nil {
		return provider.Pool{}, nil, zero, apierror.New(v1.FailStoragePoolConfigurationError,
			"Cannot scan the storage of pool '%s'.", pd.pool).
			Because("%v", o.err).
			Fix("Fix the cause on the node. Nothing is changed while the state is unknown.").Wrap(o.err)
	}
	return provider.Pool{
		Name:    pool.Name,
		Kind:    pool.Kind,
		Backing: pool.Backing,
		Props:   pool.Props,
		Remote:  pool.Remote,
	}, s.provider, o.obs, nil
}

// layerDevice returns the device that is passed to the layer above. hasSteps is true if steps for the device
// remain.
func (w *planner) layerDevice(
	pd poolDevice, pool provider.Pool, have *provider.ObservedDevice, hasSteps bool,
) layer.Device {
	caps := capability.Of(pool.Kind)
	d := layer.Device{Thin: caps.Has(capability.Thin), ZeroFilled: caps.Has(capability.ZeroFilled)}
	planned := hasSteps && w.preview && !pd.remove
	if have == nil || have.UUID != pd.uuid {
		if planned {
			// Many providers know the path only after the device has been created.
			d.Planned, d.SizeKiB, d.Path = true, pd.sizeKiB, fmt.Sprintf("/dev/storage-of/%s/%d%s",
				w.spec.Name, pd.volume, pd.suffix)
		}
		return d
	}
	d.Path, d.SizeKiB, d.AllocatedKiB, d.Open = have.Path, have.SizeKiB, have.AllocatedKiB, have.Open
	d.Present = have.Path != "" && !hasSteps
	if have.Path != "" && planned {
		// The device exists and will have been resized.
		d.Present, d.SizeKiB = true, max(have.SizeKiB, pd.sizeKiB)
	}
	return d
}

func (w *planner) deviceSteps(
	pd poolDevice, pool provider.Pool, prov provider.Provider, state provider.PoolState, want provider.Volume,
	have *provider.ObservedDevice,
) ([]provider.Step, error) {
	if releaser, ok := prov.(provider.Releaser); ok && pd.release {
		if steps, err := releaser.PlanRelease(pool, have); err != nil || len(steps) > 0 || !pd.remove {
			return steps, err
		}
	}
	if needsTakeOver(want, have) {
		// The device gets its ownership tag before anything else happens to it.
		return prov.Plan(pool, state, want, have)
	}
	if pd.remove {
		return w.removeSteps(pd, pool, prov, want, have)
	}
	if have == nil && want.TakeOver {
		return nil, takeOverMissingError(pd, w.spec.Name, pool, want.Name)
	}
	if have == nil && !want.MayCreate {
		return nil, apierror.New(v1.FailNotFoundVolume,
			"Volume %d of resource '%s' has vanished from storage pool '%s'.", pd.volume, w.spec.Name, pool.Name).
			Because("'%s' no longer exists in %s, and creating an empty volume in its place would hide the loss",
				want.Name, pool.Backing).
			Fix("Make the storage available again (mount it, activate it or reconnect the disk). " +
				"If the data is permanently lost, delete the resource on this node and create it again.")
	}
	if pd.from != nil && want.MayCreate {
		steps, err := w.restoreSteps(pd, pool, prov, state, want, have)
		if err != nil || len(steps) > 0 {
			return steps, err
		}
	}
	return prov.Plan(pool, state, want, have)
}

// restoreSteps returns the steps that create a volume from a snapshot. It returns none once the volume
// exists.
func (w *planner) restoreSteps(
	pd poolDevice, pool provider.Pool, prov provider.Provider, state provider.PoolState, want provider.Volume,
	have *provider.ObservedDevice,
) ([]provider.Step, error) {
	snapshotter, ok := prov.(provider.Snapshotter)
	if !ok {
		return nil, apierror.New(v1.FailSnapshotsNotSupported,
			"Volume %d of resource '%s' cannot be created from a snapshot.", pd.volume, w.spec.Name).
			Because("storage pool '%s' is of kind %s, which does not support snapshots", pool.Name, pool.Kind).
			Fix("Use the storage pool that contains the snapshot.")
	}
	snap := provider.Volume{
		UUID:    pd.from.UUID,
		Name:    snapshotter.SnapshotName(StorageName(pd.from.Resource, "", pd.volume), pd.from.Snapshot),
		SizeKiB: 1,
	}
	_, _, obs, err := w.poolOf(pd)
	if err != nil {
		return nil, err
	}
	return snapshotter.PlanRestore(pool, state, want, have, snap, findDevice(obs, pool.Name, snap.Name))
}

func (w *planner) removeSteps(
	pd poolDevice, pool provider.Pool, prov provider.Provider, want provider.Volume, have *provider.ObservedDevice,
) ([]provider.Step, error) {
	if have != nil && have.UUID != want.UUID && !have.UUIDUnknown {
		// The device with this name belongs to something else. The volume is already deleted, so leave the
		// device alone.
		return nil, nil
	}
	if have != nil && have.UUID == want.UUID && have.Open {
		if !w.previewsRelease() {
			return nil, w.removalError(pd, have)
		}
		closed := *have
		closed.Open = false
		have = &closed
	}
	if f, ok := prov.(provider.DeletePreviewer); ok && w.preview {
		return f.PreviewDelete(pool, want, have)
	}
	return prov.PlanDelete(pool, want, have)
}

// previewsRelease reports whether the plan is a preview in which the layers above release an open device first.
func (w *planner) previewsRelease() bool { return w.preview && len(w.layers) > 0 }

// removalError returns the error for an open device whose removal has been granted. FailInUse makes the controller
// cancel the deletion, which a reader of a stopped volume must not cause: the other volumes may be gone already.
func (w *planner) removalError(pd poolDevice, have *provider.ObservedDevice) error {
	if !have.ReadOnly {
		return w.inUseError(pd, have)
	}
	return apierror.New(v1.FailResourceBusy,
		"Volume %d of resource '%s' cannot be removed yet.", pd.volume, w.spec.Name).
		Because("%s is open for reading", have.Path).
		Fix("Unmount it or stop the process that uses it. The deletion then continues automatically.")
}

func (w *planner) inUseError(pd poolDevice, have *provider.ObservedDevice) error {
	return apierror.New(v1.FailInUse,
		"Volume %d of resource '%s' is in use on this node and cannot be removed.", pd.volume, w.spec.Name).
		Because("%s is open", have.Path).
		Fix("Unmount it or stop the process that uses it.")
}

func findDevice(obs provider.Observation, pool, name string) *provider.ObservedDevice {
	if d, ok := obs.Devices[pool][name]; ok {
		return &d
	}
	return nil
}

// StorageName returns the on-disk name of a volume, such as rsc_00000 or rsc.meta_00000.
func StorageName(resource, suffix string, number int) string {
	return fmt.Sprintf("%s%s_%05d", resource, suffix, number)
}

// parseStorageName reverses StorageName. The suffix of a part remains in the resource name.
func parseStorageName(device string) (resource string, number int, ok bool) {
	i := strings.LastIndexByte(device, '_')
	if i <= 0 || len(device)-i != 6 {
		return "", 0, false
	}
	n, err := strconv.ParseUint(device[i+1:], 10, 32)
	return device[:i], int(n), err == nil
}

// storageReport returns the storage layer's report for a pool device.
func storageReport(pd poolDevice, have *provider.ObservedDevice) (link.LayerReport, bool) {
	if have == nil || have.UUID != pd.uuid {
		return link.LayerReport{}, false
	}
	rep := link.LayerReport{
		Layer:        v1.LayerTypeStorage,
		DevicePath:   have.Path,
		AllocatedKiB: have.AllocatedKiB,
		UsableKiB:    have.SizeKiB,
		Suffix:       pd.suffix,
	}
	if have.Path != "" {
		rep.DiskState = "Created"
	}
	if pd.remove {
		// A detached loop device disappears with its last user, and its path may then be reused for another
		// volume.
		rep.DevicePath = ""
	}
	return rep, true
}
