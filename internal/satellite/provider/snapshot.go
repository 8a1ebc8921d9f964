package provider

import (
	"context"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Snapshotter is a provider that can keep a volume as it is at a moment. A snapshot
// shows among the observed devices of its pool, carries an identity of its own that is
// set by the very step that makes it, and is only removed while that matches.
type Snapshotter interface {
	// SnapshotName is the on-disk name of a snapshot of a volume, under which a scan
	// shows it.
	SnapshotName(volume, snapshot string) string
	// PlanSnapshot gives the steps that take a snapshot of a volume; none when it is
	// complete. haveSource and have are nil where no such device was observed. The size
	// of neither volume counts. A pool that takes no snapshots, a source that is not the
	// wanted one, and a device in the snapshot's place that is not ours are faults. Pure.
	PlanSnapshot(pool Pool, state PoolState, source Volume, haveSource *Observed, snap Volume, have *Observed) ([]Step, error)
	// PlanSnapshotDelete gives the steps that remove a snapshot; none when it is gone.
	// Only a device that carries the wanted UUID is removed; anything else of that name
	// is a fault. Pure.
	PlanSnapshotDelete(pool Pool, snap Volume, have *Observed) ([]Step, error)
	// PlanRestore gives the steps that make a volume as a copy of a snapshot, with the
	// identity of the volume; none once it is there, from when on Plan takes care of it.
	// haveSnap is nil where no such device was observed. A device in the volume's place
	// that is not ours, and a snapshot that is not the wanted one, are faults. Pure.
	PlanRestore(pool Pool, state PoolState, want Volume, have *Observed, snap Volume, haveSnap *Observed) ([]Step, error)
}

// Access is the way to the content of a snapshot: it can be read, or written, at a path
// between two lists of steps.
type Access struct {
	Path        string
	Open, Close []Step
	// UnzeroedChunk is the size in bytes of the chunks of a pool that does not zero them before their
	// first use; 0 where what was never written reads as zeroes.
	UnzeroedChunk int64
}

// Shipper is a Snapshotter whose snapshots can be copied to other places and back.
type Shipper interface {
	Snapshotter
	// PlanRead gives the way to read a snapshot. One that is not there, or is not the wanted
	// one, is a fault. Pure.
	PlanRead(pool Pool, snap Volume, have *Observed) (Access, error)
	// PlanReceive gives the way to make a snapshot of a size whose content comes from
	// elsewhere; have is what an earlier try has left, nil for nothing. It begins as zeroes,
	// and is complete only with the steps after writing. One that is known to be complete has no
	// path: it is not written again. A device in its place that is not
	// ours is a fault. Pure.
	PlanReceive(pool Pool, state PoolState, snap Volume, have *Observed) (Access, error)
}

// Continuer is a Shipper whose snapshots can begin with the content of an earlier one, sharing its
// space, so that only what differs has to come from elsewhere.
type Continuer interface {
	Shipper
	// PlanContinue is PlanReceive for a snapshot that begins like base. Pure.
	PlanContinue(pool Pool, state PoolState, snap Volume, have *Observed, base Volume, haveBase *Observed) (Access, error)
}

// Differ is a Shipper whose storage knows where snapshots hold data, so that only that is read.
type Differ interface {
	Shipper
	// Differences lists the ranges in which a snapshot may differ from an earlier one, in order;
	// those that may hold data where base is nil. An error only means that all has to be read.
	// Two calls for one pool must not overlap.
	Differences(ctx context.Context, h hostio.Host, pool Pool, snap, base *Observed) ([]hostio.Extent, error)
}

// Sender is a Shipper whose storage has a stream format of its own.
type Sender interface {
	Shipper
	// SendCommand gives the command that writes a snapshot to its standard output, and an estimate of
	// the stream's length in bytes. With a base the stream is incremental; the command is nil where
	// the storage cannot relate the two snapshots. The caller has checked their identities.
	SendCommand(ctx context.Context, h hostio.Host, pool Pool, snap, base *Observed) (cmd *hostio.Cmd, bytes int64, err error)
}
