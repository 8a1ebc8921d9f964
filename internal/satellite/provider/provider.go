// Package provider defines the interface of a storage provider, which inspects and changes the volumes of one
// family of pools (LVM, ZFS, files and so on) on a node. Each provider lives in a subdirectory, and package
// all lists them.
//
// A provider only observes (Scan) and plans. Its Plan methods are pure functions from the desired and the
// observed state to a list of Steps. A provider never executes a change, never decides that data may be
// destroyed, and accesses the node only through hostio.Host.
package provider

import (
	"context"
	"regexp"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Kind is a kind of pool that a provider manages. The capabilities of each kind are listed in
// internal/shared/capability.
type Kind struct {
	Kind v1.ProviderKind
	// Tools are the tools that a node needs to support this kind.
	Tools []Tool
}

// Tool is a required binary, or a kernel component whose version a binary reports.
type Tool struct {
	Name string
	// Argv is the command that prints the version, and Version extracts the version from its output.
	Argv    []string
	Version *regexp.Regexp
	// Package is the name of the software package that contains the binary.
	Package string
	// Module is the kernel module that is missing if the command runs but prints no version. It is empty if
	// the tool needs no module.
	Module string
}

// Pool is a storage pool as a satellite sees it.
type Pool struct {
	Name string
	Kind v1.ProviderKind
	// Backing is the value of StorDriver/StorPoolName: a VG, VG/thinpool, zpool[/dataset] or directory.
	Backing string
	// Props are the effective properties of the pool, merged from the pool, its definition, the node and the
	// controller.
	Props map[string]string
	// Remote is the service that stores the pool's volumes, including its credentials. It is nil for local
	// storage, and while the credentials are unavailable.
	Remote *link.Remote
	// Trash lists the deleted replicas that may be purged. Providers do not use it.
	Trash []link.TrashDisk `json:"-"`
}

// KeyIdentity is the property that records the identity that a pool had when it was first scanned.
const KeyIdentity = "StorDriver/Identity"

// IdentityChanged reports whether the pool is now backed by different storage than the storage recorded in
// KeyIdentity. If so, a scan says nothing about the pool's volumes, and no volume may be created.
func (p Pool) IdentityChanged(identity string) bool {
	known := p.Props[KeyIdentity]
	return known != "" && known != identity
}

// Volume is the desired state of one volume in a pool.
type Volume struct {
	// UUID is written to the device as its ownership tag. A device with a different UUID, or without one, is
	// foreign.
	UUID string
	// Name is the on-disk name without any provider-specific suffix, such as rsc_00000.
	Name string
	// SizeKiB is the minimum size of the device.
	SizeKiB int64
	Props   map[string]string
	// MayCreate reports that the volume has no data that could be lost. If a canceled deletion has left only
	// part of the volume, the provider may complete it as an empty volume.
	MayCreate bool
	// TakeOver is the grant to tag an untagged device of this name, which LINSTOR created. The data on the
	// device is preserved, and the device may be in use.
	TakeOver bool
	// Export specifies how a provider that is its own NVMe target exports the volume. If it is nil, the
	// volume is not exported.
	Export *Export
}

// ObservedDevice is a device that a scan found on the node.
type ObservedDevice struct {
	Pool string
	Name string
	// UUID is the ownership tag found on the device. It is empty for a foreign device.
	UUID string
	// UUIDUnknown reports that the ownership tag could not be determined, so the device may be the desired
	// volume even though UUID is empty.
	UUIDUnknown bool `json:"Doubtful,omitempty"`
	// Err is set if the tool's description of this device is unusable. Nothing is planned for such a device.
	Err error `json:"-"`
	// Fault says why the device cannot hold data although it is listed, for example because a disk is missing.
	Fault string `json:",omitempty"`
	// Remnant reports that the device holds no data: it is left over from an interrupted creation or removal
	// of a volume.
	Remnant bool `json:",omitempty"`
	// SizeKiB is the usable size.
	SizeKiB int64
	// AllocatedKiB is the space that the device occupies in its pool.
	AllocatedKiB int64
	// Pinned reports that snapshots would keep that space occupied if the device were deleted.
	Pinned bool `json:"-"`
	// Path is the device path. It is empty while the device is inactive.
	Path string
	// Open reports whether the device is in use, as far as the tool can determine.
	Open bool
	// ReadOnly reports that the device cannot be opened for writing. Only a Stopper sets it.
	ReadOnly bool `json:",omitempty"`
	// Notes pass provider-specific details, such as the loop device or the backing file, from Scan to the
	// provider's Plan methods.
	Notes map[string]string
	// Private is like Notes, for providers that use their own type. Only the provider may read or modify it.
	Private any `json:"-"`
}

// Space is the capacity of a pool.
type Space struct {
	TotalKiB int64
	FreeKiB  int64
	// DataPercent and MetaPercent are the data and metadata usage of a thin pool, or -1 if unknown.
	DataPercent float64
	MetaPercent float64
	// GranularityKiB is the unit to which volume sizes are rounded up.
	GranularityKiB int64
	// ChunkKiB is the unit in which a thin pool allocates and frees space, or 0 if that is GranularityKiB.
	ChunkKiB int64
	// MinIOSizeBytes is the logical block size of the backing devices, or 0 if unknown.
	MinIOSizeBytes int64
}

// PoolState is the scan result for one pool.
type PoolState struct {
	Space Space
	// Err is set if the pool cannot be used, for example because its VG or directory is missing.
	Err error
	// Full reports that Err only means that the pool is out of data space. The list of devices is still
	// reliable, and devices can still be deleted.
	Full bool `json:",omitempty"`
	// Identity identifies the storage that backs the pool, if it can be determined: the mount point of its
	// file system or the UUID of its volume group.
	Identity string `json:",omitempty"`
	// FullCopyReason explains why a snapshot in this pool is a slow, full copy of the data. It is empty if
	// snapshots share blocks with their volume.
	FullCopyReason string `json:"CopiesWhole,omitempty"`
	// Degraded is set if the pool works but has lost redundancy. The text says how to fix it.
	Degraded string `json:",omitempty"`
	// Notes pass provider-specific details, such as the physical volumes to allocate from, from Scan to the
	// provider's Plan methods.
	Notes map[string]string
	// ExtendableKiB is the unused space into which a thin pool can be extended.
	ExtendableKiB int64 `json:"-"`
	// TrashKiB is the part of Space.FreeKiB that the trash occupies. It is 0 in the result of a scan.
	TrashKiB int64 `json:"-"`
	// UnzeroedChunkKiB is the chunk size of a thin pool that does not zero new chunks. It is 0 for other
	// pools.
	UnzeroedChunkKiB int64 `json:",omitempty"`
}

// DeleteErr returns the error, if any, that prevents deleting a device from the pool or concluding that a
// device is absent.
func (s PoolState) DeleteErr() error {
	if s.Full {
		return nil
	}
	return s.Err
}

// Observation is the result of one scan of all pools of a provider.
type Observation struct {
	Pools map[string]PoolState
	// Devices is keyed by pool name and then by device name, or by UUID if the name does not identify the
	// volume.
	Devices map[string]map[string]ObservedDevice
}

// Effect classifies a step for plans and grants.
type Effect string

// The effects that a step can have.
const (
	EffectCreate  Effect = "create"
	EffectModify  Effect = "modify"
	EffectDestroy Effect = "destroy"
	EffectAttach  Effect = "attach"
	EffectDetach  Effect = "detach"
)

// Step is one idempotent change to the node. Exactly one of Cmd, Write, Remove and Func must be set.
type Step struct {
	Cmd    *hostio.Cmd
	Write  *hostio.File
	Remove string
	// Func makes a change that no tool can make.
	Func func(context.Context, hostio.Host) error `json:"-"`
	// Precondition is checked immediately before the step, for state that may have changed since the
	// scan. An error prevents the step. It may be nil.
	Precondition func(context.Context, hostio.Host) error
	// Why describes the purpose of the step to the user.
	Why    string
	Effect Effect
	// Destructive steps destroy data and require an explicit grant.
	Destructive bool
	// OKExitCodes lists the nonzero exit codes that also mean that the step has reached its goal.
	OKExitCodes []int
	// ContinuesAfterTimeout reports that the operation keeps running on the node if its command is aborted
	// for making no progress. Such a timeout is not a failure, and the caller should scan again.
	ContinuesAfterTimeout bool
	// Lengthy reports that the step may take hours, during which other resources must not wait for it.
	Lengthy bool `json:"-"`
	// CopySource is the device that the step copies in full, which may take hours. It is empty for other
	// steps. The copy is consistent only if nothing writes to the device in the meantime.
	CopySource string
	// RecordOnly steps only write or remove a record, such as an ownership tag or a configuration file. They
	// do not change a device.
	RecordOnly bool
	// DryRun is a command that prints what Cmd would change, one line per change, without changing anything.
	// It works even before the preceding steps have run. It is nil if the tool has no such mode.
	DryRun *hostio.Cmd
}

// DeletePreviewer is implemented by providers whose PlanDelete takes several rounds with a scan between them.
// PreviewDelete returns the steps of all rounds, for plans that are shown to a user.
type DeletePreviewer interface {
	PreviewDelete(pool Pool, want Volume, have *ObservedDevice) ([]Step, error)
}

// RenamePreviewer is to PlanRename what DeletePreviewer is to PlanDelete.
type RenamePreviewer interface {
	PreviewRename(pool Pool, want Volume, have *ObservedDevice) ([]Step, error)
}

// Releaser is implemented by providers whose pools can be shared by several nodes.
type Releaser interface {
	// PlanRelease returns the steps that deactivate a Holdfast volume on this node, or no steps if the volume
	// is inactive. It returns an error if the volume is in use, and has no side effects.
	PlanRelease(pool Pool, have *ObservedDevice) ([]Step, error)
}

// Stopper is implemented by providers that cannot remove a device without its data. Other providers stop a volume with
// the steps of PlanDelete that have EffectDetach.
type Stopper interface {
	// PlanStop returns the steps that make a device ReadOnly, or no steps if it is. Plan undoes them. PlanStop has no
	// side effects.
	PlanStop(pool Pool, want Volume, have *ObservedDevice) []Step
}

// Renamer is implemented by providers whose kinds are capability.Renamable, and can therefore have a trash.
type Renamer interface {
	// PlanRename returns the next steps that give an unused device the name of want. The device carries want.UUID,
	// and no other volume has the new name. PlanRename is called until the old name is absent, and has no side effects.
	PlanRename(pool Pool, want Volume, have *ObservedDevice) ([]Step, error)
	// SharesSpace reports whether space that is freed in another pool becomes available to a pool.
	SharesSpace(pool, other Pool, obs Observation) bool
	// PollUsage returns a string that changes whenever the usage of a thin pool changes by a percent. It is much
	// cheaper than a scan.
	PollUsage(ctx context.Context, h hostio.Host, pools []Pool) (string, error)
}

// DiskLister is implemented by providers whose pools are on local disks.
type DiskLister interface {
	// ListDisks returns the paths of the block devices that hold a pool. They need not be entire disks.
	ListDisks(ctx context.Context, h hostio.Host, pool Pool) ([]string, error)
}

// Sweeper is implemented by providers whose pools need work that belongs to no instruction: completing a deletion
// that was deferred because of dependents, or extending a pool.
type Sweeper interface {
	// PlanSweep returns the steps that a scan calls for, one list per device. It only removes devices that carry
	// the tags that the provider set when it deferred the deletion, and it uses a command that fails if a dependent
	// still exists. It has no side effects.
	PlanSweep(pools []Pool, obs Observation) [][]Step
}

// HealthPoller is implemented by providers whose pools can fail suddenly and that can detect a failure more
// cheaply than with a scan.
type HealthPoller interface {
	// PollHealth returns a string that changes whenever the health of a pool changes. It is empty while all
	// pools are healthy.
	PollHealth(ctx context.Context, h hostio.Host, pools []Pool) (string, error)
}

// Provider manages all pools of one family of kinds on a node.
type Provider interface {
	// Kinds returns the kinds of pool that the provider manages.
	Kinds() []Kind
	// Scan inspects all given pools. The number of commands that it runs does not depend on the number of
	// volumes. If it returns an error, the state of all pools is unknown.
	Scan(ctx context.Context, h hostio.Host, pools []Pool) (Observation, error)
	// Plan returns the next steps that move one volume toward the desired state, or no steps if the volume is
	// in that state. have is nil if the scan found no such device. If a foreign device has the volume's name,
	// Plan returns an error and never a step. Plan has no side effects.
	Plan(pool Pool, state PoolState, want Volume, have *ObservedDevice) ([]Step, error)
	// PlanDelete returns the steps that remove the volume, or no steps if it no longer exists. Only a device
	// that carries the volume's UUID is removed; any other device of that name causes an error. PlanDelete
	// has no side effects.
	PlanDelete(pool Pool, want Volume, have *ObservedDevice) ([]Step, error)
}
