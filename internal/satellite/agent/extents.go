package agent

import (
	"context"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// maxExtents keeps an answer within a few megabytes.
const maxExtents = 1 << 16

// Extents gives the ranges of a snapshot's device that a backup would read. It is refused while a
// backup of the resource runs here, whose devices it would deactivate.
func (a *Agent) Extents(ctx context.Context, req link.ExtentsRequest) (v1.SnapshotExtents, error) {
	if a.shipsResource(req.Resource) {
		return v1.SnapshotExtents{}, apierror.New(v1.FailInUse, "The snapshots of resource '%s' are being read.", req.Resource).
			Because("a backup is under way").Fix("Ask again when it has ended.")
	}
	w := &shipWork{a: a, job: link.ShipJob{Resource: req.Resource, Snapshot: req.Snapshot}}
	now, base, err := w.findWithBase(ctx, req.Volume)
	if err != nil {
		return v1.SnapshotExtents{}, err
	}
	src, done, err := w.blocks(ctx, now, base) // a native stream has no extents
	if err != nil {
		return v1.SnapshotExtents{}, err
	}
	out := v1.SnapshotExtents{SizeBytes: now.have.SizeKiB * 1024, Extents: coalesce(src.Extents, 0)}
	for gap := int64(4096); len(out.Extents) > maxExtents; gap *= 2 {
		out.Extents = coalesce(src.Extents, gap)
	}
	return out, done()
}

func (a *Agent) shipsResource(resource string) bool {
	a.ships.mu.Lock()
	defer a.ships.mu.Unlock()
	for _, w := range a.ships.works {
		if w.job.Resource == resource && !w.over() {
			return true
		}
	}
	return false
}

// coalesce joins ascending extents that are at most gap bytes apart.
func coalesce(extents []shipping.Extent, gap int64) []v1.Extent {
	var out []v1.Extent
	for _, e := range extents {
		if last := len(out) - 1; last >= 0 && e.Offset <= out[last].Offset+out[last].Length+gap {
			out[last].Length = max(out[last].Length, e.Offset+e.Length-out[last].Offset)
			continue
		}
		out = append(out, v1.Extent{Offset: e.Offset, Length: e.Length})
	}
	return out
}
