package provider

import (
	"context"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Snapshotter is implemented by providers that can take point-in-time snapshots of a volume. A snapshot
// appears among the observed devices of its pool. It has its own UUID, which is set by the same step that
// creates the snapshot, and it is only removed if that UUID matches.
type Snapshotter interface {
	// SnapshotName returns the on-disk name under which a scan reports a snapshot of a volume.
	SnapshotName(volume, snapshot string) string
	// PlanSnapshot returns the steps that take a snapshot of a volume, or no steps if the snapshot is
	// complete. haveSource and have are nil if the scan found no such device. The sizes in source and snap
	// are ignored. It returns an error if the pool does not support snapshots, if the source device is not
	// the expected volume, or if a foreign device has the snapshot's name. It has no side effects.
	PlanSnapshot(pool Pool, state PoolState, source Volume, haveSource *ObservedDevice, snap Volume,
		have *ObservedDevice) ([]Step, error)
	// PlanSnapshotDelete returns the steps that remove a snapshot, or no steps if it no longer exists. Only a
	// device that carries the snapshot's UUID is removed; any other device of that name causes an error. It
	// has no side effects.
	PlanSnapshotDelete(pool Pool, snap Volume, have *ObservedDevice) ([]Step, error)
	// PlanRestore returns the steps that create a volume, tagged with its own UUID, from the content of a
	// snapshot. Once the volume exists, PlanRestore returns no steps and Plan takes over. haveSnap is nil if
	// the scan found no such device. It returns an error if a foreign device has the volume's name or if the
	// snapshot is not the expected one. It has no side effects.
	PlanRestore(pool Pool, state PoolState, want Volume, have *ObservedDevice, snap Volume,
		haveSnap *ObservedDevice) ([]Step, error)
}

// Access describes how to read or write the content of a snapshot: run the Open steps, use the device at
// Path, and then run the Close steps.
type Access struct {
	Path        string
	Open, Close []Step
	// UnzeroedChunkBytes is the chunk size of a pool that does not zero chunks before their first use. It is
	// 0 if unwritten ranges read as zeros.
	UnzeroedChunkBytes int64
}

// Shipper is a Snapshotter whose snapshots can be shipped to and received from other locations.
type Shipper interface {
	Snapshotter
	// PlanRead returns the Access for reading a snapshot. It returns an error if the snapshot is missing or
	// is not the expected one. It has no side effects.
	PlanRead(pool Pool, snap Volume, have *ObservedDevice) (Access, error)
	// PlanReceive returns the Access for creating a snapshot of the given size and filling it with received
	// data. have is the device left by an earlier attempt, or nil. The snapshot initially reads as zeros and
	// is complete only after the Close steps have run. If the snapshot is known to be complete, Path is empty
	// and the snapshot is not written again. PlanReceive returns an error if a foreign device has the
	// snapshot's name. It has no side effects.
	PlanReceive(pool Pool, state PoolState, snap Volume, have *ObservedDevice) (Access, error)
}

// IncrementalReceiver is a Shipper that can start a received snapshot from the content of an earlier snapshot
// and share its space, so that only the differences have to be transferred.
type IncrementalReceiver interface {
	Shipper
	// PlanReceiveIncremental is like PlanReceive, but the snapshot initially has the content of base. It has
	// no side effects.
	PlanReceiveIncremental(pool Pool, state PoolState, snap Volume, have *ObservedDevice, base Volume,
		haveBase *ObservedDevice) (Access, error)
}

// Differ is a Shipper whose storage knows which ranges of a snapshot hold data, so that only those ranges
// need to be read.
type Differ interface {
	Shipper
	// Differences returns, in order, the ranges in which snap may differ from the earlier snapshot base. If
	// base is nil, it returns the ranges that may hold data. An error only means that the caller must read
	// the entire snapshot.
	Differences(ctx context.Context, h hostio.Host, pool Pool, snap, base *ObservedDevice) ([]hostio.Extent, error)
}

// Sender is a Shipper whose storage has its own stream format.
type Sender interface {
	Shipper
	// SendCommand returns the command that writes a snapshot to standard output, and the estimated length of
	// the stream in bytes. If base is not nil, the stream is incremental, and the command is nil if the
	// storage cannot relate the two snapshots. The caller must have checked the UUIDs of both.
	SendCommand(ctx context.Context, h hostio.Host, pool Pool, snap, base *ObservedDevice) (cmd *hostio.Cmd,
		bytes int64, err error)
}
