// Package provider is the contract of a storage provider: how volumes of one kind
// of pool (LVM, ZFS, files …) are observed and changed on a node. One folder
// below this one holds one provider family; all/ lists them.
//
// A provider only observes (Scan) and plans (pure functions that turn wanted and
// observed into Steps). It never executes a change by itself, never decides that
// something may be destroyed, and reaches the machine through run.Host alone.
package provider

import (
	"context"
	"regexp"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Kind is a kind of pool that a provider drives. What is known of it beside that is in the
// catalogue, internal/shared/capability.
type Kind struct {
	Kind v1.ProviderKind
	// Tools are what a node must have for the kind.
	Tools []Tool
}

// Tool is a program, or a part of the kernel of which a program tells.
type Tool struct {
	Name string
	// Argv asks for the version; Version finds it in the answer.
	Argv    []string
	Version *regexp.Regexp
	// Package has the program.
	Package string
	// Module is what the kernel lacks where the program answers without a version; empty for
	// a program alone.
	Module string
}

// Pool is a storage pool as a satellite sees it.
type Pool struct {
	Name string
	Kind v1.ProviderKind
	// Backing is StorDriver/StorPoolName: a VG, VG/thinpool, zpool[/dataset] or directory.
	Backing string
	// Props are the effective properties of the pool (own, definition, node, controller).
	Props map[string]string
	// Remote is the service that the pool's volumes are at, with its keys; nil for storage of the
	// node's own, and while the keys are not known.
	Remote *link.Remote
}

// KeyIdentity is the property that keeps the identity which a pool was first found with.
const KeyIdentity = "StorDriver/Identity"

// Strange tells whether a pool lies on something else than it did: what is found there
// says nothing about its volumes, and none may be made.
func (p Pool) Strange(identity string) bool {
	known := p.Props[KeyIdentity]
	return known != "" && known != identity
}

// Volume is one wanted volume of a pool.
type Volume struct {
	// UUID is the identity that is written onto the device; a device with another
	// one, or none, is not ours.
	UUID string
	// Name is the on-disk name without suffix of the kind: rsc_00000.
	Name string
	// SizeKiB is the size the device must at least have.
	SizeKiB int64
	Props   map[string]string
	// MayMake tells that there is no data to be lost: what a deletion that was taken
	// back has left of the volume is completed with an empty one.
	MayMake bool
	// TakeOver is the grant to put the identity onto a device of that name that has none: it
	// was made by LINSTOR. What is on the device stays, also while it is in use.
	TakeOver bool
	// Export is how a provider that is its own NVMe target offers the volume; nil for not at all.
	Export *Export
}

// Observed is one device found on the node.
type Observed struct {
	Pool string
	Name string
	// UUID is the identity found on the device; empty means that it is not ours.
	UUID string
	// Doubtful tells that the identity could not be found out: a device without
	// UUID may still be the wanted one.
	Doubtful bool `json:",omitempty"`
	// Err is why the tool's description of this device is unusable. Nothing is planned for such a device.
	Err error `json:"-"`
	// Remnant tells that no data is there: it is what the making or the removal of a
	// volume has left that was cut short.
	Remnant bool `json:",omitempty"`
	// SizeKiB is the usable size.
	SizeKiB int64
	// AllocatedKiB is the space it takes in its pool.
	AllocatedKiB int64
	// Path is the device path, empty while it is not active.
	Path string
	// Open tells whether something uses the device now, as far as the tool tells.
	Open bool
	// Notes are what the provider needs to know about the device in its own plan
	// functions, such as the loop device or the backing file.
	Notes map[string]string
	// Found is the same for a provider that keeps it in a type of its own; nobody else
	// looks into it or changes it.
	Found any `json:"-"`
}

// Space is the capacity of a pool.
type Space struct {
	TotalKiB int64
	FreeKiB  int64
	// DataPercent and MetaPercent are the fill of a thin pool; −1 where unknown.
	DataPercent float64
	MetaPercent float64
	// GranularityKiB is what sizes are rounded up to.
	GranularityKiB int64
	// MinIOSizeBytes is the logical block size of the backing devices; 0 unknown.
	MinIOSizeBytes int64
}

// PoolState is what a scan says about one pool.
type PoolState struct {
	Space Space
	// Err is why the pool cannot be used (VG missing, no such directory …); a fault.
	Err error
	// Full reports that Err is only a lack of space for data: the list of devices is reliable, and
	// deleting them works.
	Full bool `json:",omitempty"`
	// Identity is what the pool lies on, where that can be told: the mount point of its
	// file system, or the UUID of its volume group.
	Identity string `json:",omitempty"`
	// CopiesWhole is why a snapshot in the pool is a copy of all data, which takes long; empty
	// where it shares its blocks with the volume.
	CopiesWhole string `json:",omitempty"`
	// Degraded is set if the pool works but has lost redundancy; it says what to do.
	Degraded string `json:",omitempty"`
	// Notes are what the provider needs to know about the pool in its own plan
	// functions, such as the physical volumes to allocate from.
	Notes map[string]string
	// UnzeroedChunkKiB is the size of the chunks of a thin pool that does not zero them; 0 for other pools.
	UnzeroedChunkKiB int64 `json:",omitempty"`
}

// DeleteErr returns why nothing can be deleted in the pool, or be known to be absent from it.
func (s PoolState) DeleteErr() error {
	if s.Full {
		return nil
	}
	return s.Err
}

// Observation is the outcome of one scan over all pools of a provider.
type Observation struct {
	Pools map[string]PoolState
	// Devices by pool name, then device name; by identity where the name does not tell the volume.
	Devices map[string]map[string]Observed
}

// Effect classifies a step for plans and grants.
type Effect string

// Effects of a step.
const (
	EffectCreate  Effect = "create"
	EffectModify  Effect = "modify"
	EffectDestroy Effect = "destroy"
	EffectAttach  Effect = "attach"
	EffectDetach  Effect = "detach"
)

// Step is one idempotent change of the machine: a command, a file to write or a
// file to remove; exactly one of the three.
type Step struct {
	Cmd    *hostio.Cmd
	Write  *hostio.File
	Remove string
	// Precondition is checked immediately before the step, for state that may have changed since the
	// scan. An error prevents the step. It may be nil.
	Precondition func(context.Context, hostio.Host) error
	// Why tells the user what the step is for.
	Why    string
	Effect Effect
	// Destructive steps lose data and need an explicit grant.
	Destructive bool
	// OKExit are exit codes besides 0 that mean the step's goal is reached.
	OKExit []int
	// Lingers tells that the machine goes on with what the command has begun when the
	// command is given up because it stands still: that is no failure, but a reason to
	// look again.
	Lingers bool
	// Copies is a device whose content the step copies as a whole, which may take hours; empty
	// for others. The copy is of one moment only if nothing is written to the device meanwhile.
	Copies string
	// Bookkeeping steps write or remove a record, such as an identity mark or a configuration file,
	// and change no device by themselves.
	Bookkeeping bool
	// DryRun is a command that changes nothing and prints what Cmd would change, a line for each
	// change, even before the earlier steps were taken; nil where the tool has no such mode.
	DryRun *hostio.Cmd
}

// Foreseer is a provider whose PlanDelete takes several rounds, each after a new
// look. ForeseeDelete tells the whole way, for plans that are shown to a user.
type Foreseer interface {
	ForeseeDelete(pool Pool, want Volume, have *Observed) ([]Step, error)
}

// Releaser is a provider whose pools several nodes can share.
type Releaser interface {
	// PlanRelease gives the steps that deactivate a volume of Holdfast's on this node; none when it
	// is not active. A volume in use is a fault. Pure.
	PlanRelease(pool Pool, have *Observed) ([]Step, error)
}

// Sweeper is a provider that puts a volume aside whose deletion was ordered and which
// cannot be removed yet, because something of the user's depends on it.
type Sweeper interface {
	// PlanSweep gives the steps that remove what was put aside and has become free, a
	// list for each device. Only what carries the marks that the provider itself has set
	// when it carried out the deletion is removed, by a command that fails where anything
	// depends on it after all. Pure.
	PlanSweep(pools []Pool, obs Observation) [][]Step
}

// HealthPoller is a provider whose pools can fail suddenly, and that can detect it more cheaply than by a scan.
type HealthPoller interface {
	// PollHealth returns a text that changes when the health of a pool does; empty while all are healthy.
	PollHealth(ctx context.Context, h hostio.Host, pools []Pool) (string, error)
}

// Provider drives all pools of one family of kinds on a node.
type Provider interface {
	// Kinds lists the kinds this provider drives.
	Kinds() []Kind
	// Scan observes all given pools with a number of commands that does not
	// depend on the number of volumes. An error means that nothing is known.
	Scan(ctx context.Context, h hostio.Host, pools []Pool) (Observation, error)
	// Plan gives the next steps that bring one volume nearer to what is wanted;
	// none when it is there. have is nil where no such device was observed. A
	// device of that name that is not ours is a fault, never a step. Pure.
	Plan(pool Pool, state PoolState, want Volume, have *Observed) ([]Step, error)
	// PlanDelete gives the steps that remove the volume; none when it is gone. Only
	// a device that carries the wanted UUID is removed; anything else of that name
	// is a fault. Pure.
	PlanDelete(pool Pool, want Volume, have *Observed) ([]Step, error)
}
