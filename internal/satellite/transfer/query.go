package transfer

import (
	"context"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// maxExtents limits a response to a few megabytes.
const maxExtents = 1 << 16

// Extents returns the ranges of a snapshot device that a backup would read. It fails while a backup of the
// resource is running on this node, because Extents deactivates the snapshot devices afterwards and the
// backup may be reading them.
func (m *Manager) Extents(ctx context.Context, req link.ExtentsRequest) (v1.SnapshotExtents, error) {
	if m.isTransferring(req.Resource) {
		return v1.SnapshotExtents{}, apierror.New(v1.FailInUse, "The snapshots of resource '%s' are being read.",
			req.Resource).
			Because("a backup is in progress").Fix("Try again when the backup has finished.")
	}
	t := &transfer{m: m, job: link.ShipJob{Resource: req.Resource, Snapshot: req.Snapshot}}
	snap, base, err := t.findWithBase(ctx, req.Volume)
	if err != nil {
		return v1.SnapshotExtents{}, err
	}
	src, done, err := t.openBlocks(ctx, snap, base) // a native stream has no extents
	if err != nil {
		return v1.SnapshotExtents{}, err
	}
	out := v1.SnapshotExtents{SizeBytes: snap.Observed.SizeKiB * 1024}
	for _, e := range src.Extents {
		out.Extents = append(out.Extents, v1.Extent(e))
	}
	out.Extents = drbd.MergeExtents(out.Extents, maxExtents)
	return out, done()
}

func (m *Manager) isTransferring(resource string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, t := range m.byID {
		if t.job.Resource == resource && !t.isFinished() {
			return true
		}
	}
	return false
}
