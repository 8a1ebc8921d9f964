package provider

import (
	"context"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// BlockDevice is an entire block device from which a pool is created.
type BlockDevice struct {
	Path      string
	SizeBytes int64
	// Aliases are the other paths that belong to the device: the target of a symlink, and the device's
	// partitions.
	Aliases []string
}

// HasPath reports whether a path belongs to the device.
func (d BlockDevice) HasPath(p string) bool { return p == d.Path || slices.Contains(d.Aliases, p) }

// DevicePool describes a pool to create from entire block devices.
type DevicePool struct {
	Kind v1.ProviderKind
	// Name is the name of the volume group or zpool on the node, not of the storage pool object.
	Name    string
	Devices []BlockDevice
	// RAIDLevel is a level such as RAID5, or empty if the devices are only concatenated or striped.
	RAIDLevel string
	// VDO is nil unless the pool compresses and deduplicates with VDO.
	VDO *VDO
	// Args are additional arguments for the commands that create the pool.
	Args DevicePoolArgs
}

// VDO holds the settings of a pool on VDO. 0 selects a default.
type VDO struct{ LogicalSizeKiB, SlabSizeKiB int64 }

// VDOCreator is implemented by a PoolCreator that supports DevicePool.VDO.
type VDOCreator interface {
	// CheckVDO returns an error that says what is missing for VDO on the node. It changes nothing.
	CheckVDO(ctx context.Context, h hostio.Host) error
}

// DevicePoolArgs are user-supplied tool arguments, already split into words.
type DevicePoolArgs struct {
	PV    []string
	VG    []string
	LV    []string
	Zpool []string
}

// DevicePoolState describes how much of a DevicePool already exists on a node.
type DevicePoolState struct {
	// Exists reports whether a pool with this name exists.
	Exists bool
	// Owned reports whether the pool carries Holdfast's ownership tag.
	Owned bool
	// Devices are the block devices or partitions that the pool consists of.
	Devices []string
	// Notes pass provider-specific details from ScanDevicePool to PlanDevicePool.
	Notes map[string]string
}

// PoolCreator is implemented by providers that can create their pools from unused block devices. A
// PoolCreator does not check that a device is unused, but it never passes an option that overrides the tool's
// own check.
type PoolCreator interface {
	// BackingName returns the value of StorDriver/StorPoolName for a pool created under name.
	BackingName(kind v1.ProviderKind, name string) string
	// ScanDevicePool reports what already exists under the pool's name.
	ScanDevicePool(ctx context.Context, h hostio.Host, kind v1.ProviderKind, name string) (DevicePoolState, error)
	// PlanDevicePool returns the steps that create the pool or complete a creation that a crash interrupted.
	// It returns no steps if the pool is complete, and has no side effects.
	PlanDevicePool(want DevicePool, have DevicePoolState) ([]Step, error)
	// PlanExtension returns the next steps that add devices to an existing pool and make their space usable. want
	// lists all devices, and added those that the pool does not have yet. It has no side effects.
	PlanExtension(want DevicePool, added []string, have DevicePoolState) ([]Step, error)
}
