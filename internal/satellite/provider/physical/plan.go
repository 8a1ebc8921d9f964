package physical

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Creator plans device pools, using the providers that can create them.
type Creator struct {
	creators map[v1.ProviderKind]provider.PoolCreator
}

// NewCreator returns a Creator for the given providers. Providers that cannot create pools are ignored.
func NewCreator(providers ...provider.Provider) *Creator {
	m := &Creator{creators: map[v1.ProviderKind]provider.PoolCreator{}}
	for _, p := range providers {
		creator, ok := p.(provider.PoolCreator)
		if !ok {
			continue
		}
		for _, k := range p.Kinds() {
			m.creators[k.Kind] = creator
		}
	}
	return m
}

// ObservedState is the state of a node that is relevant to one request.
type ObservedState struct {
	Disks []Disk
	// Links maps the requested paths that are symlinks to their devices.
	Links map[string]string
	// Pool describes what already exists under the pool's name.
	Pool provider.DevicePoolState
}

// PoolName returns the name of the device pool on the node.
func PoolName(req v1.PhysicalStorageCreate) string {
	if req.PoolName != "" || len(req.DevicePaths) == 0 {
		return req.PoolName
	}
	return "linstor_" + path.Base(req.DevicePaths[0])
}

// BackingName returns the value of StorDriver/StorPoolName for a storage pool on the device pool.
func (m *Creator) BackingName(req v1.PhysicalStorageCreate) (string, error) {
	creator, err := m.check(req)
	if err != nil {
		return "", err
	}
	return creator.BackingName(req.ProviderKind, PoolName(req)), nil
}

// Observe inspects the devices and anything that already has the pool's name.
func (m *Creator) Observe(ctx context.Context, h hostio.Host, req v1.PhysicalStorageCreate) (ObservedState, error) {
	o := ObservedState{Links: map[string]string{}}
	creator, err := m.check(req)
	if err != nil {
		return o, err
	}
	if vdo, ok := creator.(provider.VDOCreator); ok && req.VDOEnable {
		if err := vdo.CheckVDO(ctx, h); err != nil {
			return o, err
		}
	}
	if o.Disks, err = scan(ctx, h); err != nil {
		return o, err
	}
	for _, p := range req.DevicePaths {
		if o.find(p) != nil {
			continue
		}
		to, err := resolve(ctx, h, p)
		if err != nil {
			return o, err
		}
		if to != "" {
			o.Links[p] = to
		}
	}
	o.Pool, err = creator.ScanDevicePool(ctx, h, req.ProviderKind, PoolName(req))
	if errors.Is(err, fs.ErrNotExist) {
		return o, apierror.New(v1.FailSatelliteDoesNotSupportProvider, "This node cannot create %s pools.",
			req.ProviderKind).Because("%v", err).
			Fix("Install the tools for this kind of pool, or use a kind that 'node info' shows as supported.").Wrap(err)
	}
	return o, err
}

// resolve follows a symlink such as /dev/disk/by-id/NAME. It returns "" if the path does not lead to a
// device.
func resolve(ctx context.Context, h hostio.Host, p string) (string, error) {
	r, err := h.Run(ctx, hostio.Command("lsblk", "--json", "--bytes", "--nodeps", "--output", "KNAME,PATH", p))
	if err != nil {
		return "", fmt.Errorf("cannot resolve device %s: %w", p, err)
	}
	if r.ExitCode != 0 {
		return "", nil
	}
	var doc struct {
		Devices []lsblkEntry `json:"blockdevices"`
	}
	if err := json.Unmarshal(r.Stdout, &doc); err != nil {
		return "", fmt.Errorf("cannot resolve device %s: cannot parse lsblk output: %w", p, err)
	}
	if len(doc.Devices) != 1 {
		return "", nil
	}
	return doc.Devices[0].Path, nil
}

func (o ObservedState) find(p string) *Disk {
	if to, ok := o.Links[p]; ok {
		p = to
	}
	for i := range o.Disks {
		if o.Disks[i].Path == p {
			return &o.Disks[i]
		}
	}
	return nil
}

// PlanCreate returns the steps that create the device pool or complete a creation that a crash interrupted.
// It returns no steps if the pool is complete, and has no side effects.
func (m *Creator) PlanCreate(req v1.PhysicalStorageCreate, o ObservedState) ([]provider.Step, error) {
	creator, err := m.check(req)
	if err != nil {
		return nil, err
	}
	want := provider.DevicePool{Kind: req.ProviderKind, Name: PoolName(req)}
	if !strings.EqualFold(req.RaidLevel, "JBOD") {
		want.RAIDLevel = req.RaidLevel
	}
	if req.VDOEnable {
		want.VDO = &provider.VDO{LogicalSizeKiB: req.VDOLogicalSizeKiB, SlabSizeKiB: req.VDOSlabSizeKiB}
	}
	if want.Args, err = splitArgs(req); err != nil {
		return nil, err
	}
	if req.Extend && !o.Pool.Exists {
		return nil, apierror.New(v1.FailInvalidRequest, "cannot extend device pool %s", want.Name).
			Because("the node does not have it").Fix("Check that its disks are attached, and that it is imported.")
	}
	createdEarlier := o.Pool.Exists && o.Pool.Owned
	taken := map[string]string{}
	for _, p := range req.DevicePaths {
		d := o.find(p)
		switch {
		case d == nil:
			return nil, invalidDeviceError(p, "there is no such block device").
				Fix("Specify a device from the list of physical storage.")
		case taken[d.Path] != "":
			return nil, invalidDeviceError(p, fmt.Sprintf("it is the same device as %s", taken[d.Path])).
				Fix("Specify each device only once.")
		case !o.Pool.Exists && !d.IsUnused():
			return nil, unavailableDeviceError(p, d)
		}
		taken[d.Path] = p
		want.Devices = append(want.Devices, provider.BlockDevice{Path: p, SizeBytes: d.SizeBytes,
			Aliases: append([]string{d.Path}, d.Children...)})
	}
	if req.Extend {
		return planExtension(creator, want, o)
	}
	if createdEarlier {
		if err := checkSameDevices(want, o.Pool); err != nil {
			return nil, err
		}
	}
	return creator.PlanDevicePool(want, o.Pool)
}

// planExtension adds the devices that the pool does not have. The request must list all others, which proves that it
// means this pool, and that the names of the devices have not changed.
func planExtension(creator provider.PoolCreator, want provider.DevicePool, o ObservedState) ([]provider.Step, error) {
	var added []string
	unlisted := slices.Clone(o.Pool.Devices)
	for _, d := range want.Devices {
		n := len(unlisted)
		unlisted = slices.DeleteFunc(unlisted, d.HasPath)
		if len(unlisted) == n {
			added = append(added, d.Path)
		}
	}
	if len(unlisted) > 0 {
		return nil, apierror.New(v1.FailInvalidRequest, "cannot change the devices of pool %s", want.Name).
			Because("it has the unlisted devices %s, and Holdfast removes no device", strings.Join(unlisted, ", ")).
			Fix("List them too, preferably as /dev/disk/by-id/NAME, or remove them on the node with LVM or ZFS.")
	}
	for _, p := range added {
		if d := o.find(p); !d.IsUnused() {
			return nil, unavailableDeviceError(p, d)
		}
	}
	return creator.PlanExtension(want, added, o.Pool)
}

// checkSameDevices rejects an existing pool that consists of different devices.
func checkSameDevices(want provider.DevicePool, have provider.DevicePoolState) error {
	rest := slices.Clone(have.Devices)
	for _, d := range want.Devices {
		n := len(rest)
		rest = slices.DeleteFunc(rest, d.HasPath)
		if len(rest) == n {
			return deviceMismatchError(want, have)
		}
	}
	if len(rest) > 0 {
		return deviceMismatchError(want, have)
	}
	return nil
}

func deviceMismatchError(want provider.DevicePool, have provider.DevicePoolState) error {
	return apierror.New(v1.FailExistsStoragePool, "device pool %s already exists", want.Name).
		Because("it consists of different devices: %s", strings.Join(have.Devices, ", ")).
		Fix("Use another pool name, or specify exactly these devices.")
}

// unavailableDeviceError explains why a device cannot be used. It says how to clear the device only if that
// would help.
func unavailableDeviceError(p string, d *Disk) error {
	f := invalidDeviceError(p, strings.Join(slices.Concat(d.UnsuitableReasons, d.Contents), "; "))
	if len(d.UnsuitableReasons) > 0 {
		return f.Fix("Specify a device from the list of physical storage.")
	}
	return f.Fix("Specify another device. If nothing on this device is needed, "+
		"unmount and remove everything on top of it, then clear it with wipefs -a %s.", p)
}

func invalidDeviceError(p, cause string) *apierror.Error {
	return apierror.New(v1.FailInvalidRequest, "cannot use device %s in device_paths", p).Because("%s", cause)
}
