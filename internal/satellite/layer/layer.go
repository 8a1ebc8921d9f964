// Package layer defines the interface of the layers that are stacked on a volume's storage: DRBD, LUKS,
// NVMe-oF and the caches. Each layer lives in a subdirectory, and package all lists them.
//
// A layer only observes (Scan, Probe) and plans. Plan is a pure function from the desired and the observed
// state to a list of steps. A layer never executes a change, and accesses the node only through hostio.Host.
// The satellite walks the layer stack of a resource in one of two directions:
//
//   - To bring a resource up, it starts with the storage and moves upward. The first layer that returns steps
//     ends the round, and the node is scanned again before the next round.
//   - To take a resource down, it moves downward and ends with the storage. A layer is called only after all
//     layers above it have released its devices.
package layer

import (
	"context"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Layer manages one type of layer on a node.
type Layer interface {
	Kind() v1.LayerType
	// Support checks whether the node supports the layer.
	Support(ctx context.Context, h hostio.Host) Support
	// Scan inspects all devices of the layer on the node. The number of commands that it runs does not depend
	// on the number of resources. If it returns an error, the state of the layer is unknown.
	Scan(ctx context.Context, h hostio.Host) (any, error)
	// Probe collects the per-volume details that Plan needs in addition to the scan. It runs no commands if
	// the scan is sufficient.
	Probe(ctx context.Context, h hostio.Host, in Input) (any, error)
	// Plan returns the next steps that move one resource from the observed to the desired state. For a device
	// that is foreign or in an unknown state, it returns an error and never a step. Plan has no side effects.
	Plan(in Input) (Output, error)
	// LowerKiB returns the size that the lower device needs to provide a device of sizeKiB. UpperKiB returns
	// the usable size on top of a lower device of lowerKiB. Neither has side effects.
	LowerKiB(r *link.Resource, v *link.Volume, sizeKiB int64) (int64, error)
	UpperKiB(r *link.Resource, v *link.Volume, lowerKiB int64) (int64, error)
	// Parts returns the auxiliary devices that the layer needs for a volume of sizeKiB, and computes any
	// sizes that the instruction does not specify. It has no side effects.
	Parts(r *link.Resource, v *link.Volume, sizeKiB int64) ([]link.Part, error)
}

// Watcher is implemented by layers that receive change events and need no polling.
type Watcher interface {
	// Watch calls changed whenever something may have changed, with the name of the resource or with "" for
	// all resources. It returns when the context is done or the event source is lost. Callers must not assume
	// anything about changes that happen while Watch is not running.
	Watch(ctx context.Context, h hostio.Host, changed func(resource string)) error
}

// Cache is implemented by the cache layers whose volumes can have snapshots.
type Cache interface {
	// PlanWriteBack returns the steps after which the lower device has every write that completed before them. They
	// can be repeated. It returns an error if the running device cannot guarantee that.
	PlanWriteBack(ctx context.Context, h hostio.Host, resource string, volume int) ([]provider.Step, error)
}

// Suspender is implemented by layers that can suspend all writes to a resource, so that its data is identical
// on all nodes while snapshots are taken.
type Suspender interface {
	// Suspend returns the commands that suspend and resume I/O. Both are idempotent. ok is false if the node
	// has no device for the resource. Suspend has no side effects.
	Suspend(r *link.Resource) (suspend, resume hostio.Cmd, ok bool)
	// IsSuspended reports whether the suspend command is in effect for a resource.
	IsSuspended(ctx context.Context, h hostio.Host, resource string) (bool, error)
	// FreezesOnSuspend reports whether the suspend command also freezes a mounted file system.
	FreezesOnSuspend(ctx context.Context, h hostio.Host) bool
	// CheckQuiesced reports whether all writes that started before the suspension have completed. It also
	// returns the nodes, including this node, that then hold identical data in the volumes with the given numbers.
	CheckQuiesced(
		ctx context.Context, h hostio.Host, r *link.Resource, volumes []int,
	) (quiesced bool, inSync []string, err error)
}

// Explainer converts the error output of a layer's tool into an error for the user. Explain returns nil if it
// does not recognize the output.
type Explainer interface {
	Explain(c hostio.Cmd, r hostio.Result) error
}

// Recoverer is implemented by layers that can roll back to the last working state after a step fails.
type Recoverer interface {
	// Recover returns the steps to run after a step that Plan returned for the same input has failed. It
	// returns no steps if there is nothing to roll back to, and has no side effects.
	Recover(in Input) []Step
}

// Support describes whether a node supports a layer.
type Support struct {
	// Reasons explain why the layer is unsupported. If there are none, the layer is supported.
	Reasons []string
	// Warnings describe problems that do not prevent the use of the layer.
	Warnings []string
	// Versions maps the layer's kernel module and tools to their versions. It is optional. A layer fills it in if
	// code outside the layer needs the versions.
	Versions map[string]string
	// Running lists the DRBD resources that are up on the node.
	Running []link.DRBDRunning
	// StartsAtBoot is set if another service starts the layer's devices before the satellite can check them.
	StartsAtBoot bool
}

// Input is the input of Probe and Plan.
type Input struct {
	Resource *link.Resource
	// Volumes are the volumes to plan. When bringing up, they are all volumes that are not being removed.
	// When taking down, they are the volumes that are being removed.
	Volumes []link.Volume
	// Down reports that the volumes are being taken down. EntireResource reports that the entire resource is
	// being taken down, because it is deleted or deactivated.
	Down, EntireResource bool
	// Released contains the volumes that the layer has already released under the same instruction. Their
	// devices are not inspected again while the storage is removed.
	Released map[int]bool
	// AssumeUp tells a preview to plan the take-down as if the layer were up, because the stack will first be
	// brought up to drain a cache above it.
	AssumeUp bool
	// Lower maps volume numbers to the devices below the layer. A device that does not exist either has no
	// entry or is not Present. On a diskless replica, Lower is empty. On an NVMe initiator it contains the
	// auxiliary devices (Parts), even when taking down.
	Lower map[int]Device
	// ThinSpace has an entry for each volume in a thin pool. It is set only when bringing up.
	ThinSpace map[int]ThinSpace
	// MayCreate contains the volumes that the layer may initialize because they hold no data.
	MayCreate map[int]bool
	// Goals are the goals that layers have requested in place of the instruction's goals; see Output.Goals.
	Goals Goals
	// LowerFailed reports that a lower layer cannot bring up the disk of a volume whose goal is GoalKeepDisk, and
	// will not recover without intervention.
	LowerFailed bool
	// Observed and Probed are the results of Scan and Probe.
	Observed, Probed any
	// Preview requests the steps of all rounds instead of only the next round, for a plan that is shown to a
	// user.
	Preview bool
}

// Device is a block device that a layer provides to the layer above it.
type Device struct {
	Path    string
	SizeKiB int64
	// Present reports that the device exists and belongs to the volume.
	Present bool
	// Open reports that the device is in use, as far as the tool can determine.
	Open bool
	// NotReady reports that the device cannot currently be opened or written to.
	NotReady bool
	// Parts maps name suffixes to the auxiliary devices of the volume.
	Parts map[string]Device
	// Thin and ZeroFilled are properties of the underlying storage.
	Thin, ZeroFilled bool
	// AllocatedKiB is the space that the device occupies in its pool.
	AllocatedKiB int64
	// Planned reports that the device will exist, and be empty, once the steps of the lower layers have run.
	// Its path may not be known yet. It is only set in plans that are shown to a user.
	Planned bool
	// Blocks is nil unless the device is storage that can list its allocated blocks.
	Blocks Blocks
}

// Blocks gives direct access to a storage device.
type Blocks interface {
	// Allocated returns, in order, the ranges that may hold data.
	Allocated(ctx context.Context) ([]hostio.Extent, error)
	// OpenForWriting opens the device exclusively.
	OpenForWriting(ctx context.Context) (hostio.Disk, error)
}

// ThinSpace is the space of a volume's thin pool, and the part of the volume that is not allocated yet.
// ChunkKiB is the least that a write allocates, or 0.
type ThinSpace struct{ FreeKiB, TotalKiB, UnallocatedKiB, ChunkKiB int64 }

// Output is the result of Plan: the steps to run and the current state of the layer.
type Output struct {
	Steps []Step
	// Devices maps volume numbers to the devices that the layer provides to the layer above it.
	Devices map[int]Device
	// Volumes maps volume numbers to this layer's reports.
	Volumes map[int]link.LayerReport
	// Released contains the volumes whose lower devices the layer no longer holds. It is only used when
	// taking down.
	Released map[int]bool
	// Created contains the volumes that are initialized and no longer need a grant to be created.
	Created map[int]bool
	// Goals contains the volumes that need an intermediate goal to avoid data loss: GoalKeepDisk when
	// bringing up a replica that is becoming diskless, and GoalDrain when taking down. The satellite brings
	// the stack up for these volumes as far as necessary and then calls the layer again.
	Goals Goals
	// LayerIDs maps volume numbers to identifiers that the controller must record; see RequestID.
	LayerIDs map[int]map[string]string
	// Waiting describes the external events that must occur before the layer can continue.
	Waiting []string
	// RescanAfter, unless it is 0, asks for a new plan from a new scan of the storage within that time.
	RescanAfter time.Duration
	// InUse reports whether the resource is in use. It is nil if the layer cannot determine that.
	InUse *bool
	// DRBD and DRBDVolumes are set by the DRBD layer.
	DRBD        *link.DRBDReport
	DRBDVolumes map[int]*link.DRBDVolumeReport
}

// Step is a provider.Step that belongs to a specific volume.
type Step struct {
	provider.Step
	Volume int
}

// Lister is a layer whose resources occupy names and numbers on the node.
type Lister interface {
	// Running returns Support.Running without the other checks of Support, or nil if it is unknown.
	Running(ctx context.Context, h hostio.Host) []link.DRBDRunning
}
