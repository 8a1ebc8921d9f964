package transfer

import (
	"context"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// extents returns the ranges of a snapshot that must be read: all allocated ranges or, if there is a base
// snapshot, the ranges that may differ from it. If the storage provides neither, the entire snapshot is read.
func (t *transfer) extents(ctx context.Context, snap, base sourceSnapshot) ([]shipping.Extent, error) {
	if differ, ok := snap.Shipper.(provider.Differ); ok {
		got, err := differ.Differences(ctx, t.m.cfg.Host, snap.Pool, snap.Observed, base.Observed)
		if err == nil {
			return clipExtents(got, snap.disk.Size()), nil
		}
		t.m.cfg.Log.Warn("cannot get the allocated ranges of a snapshot; reading all of it", "res",
			t.job.Resource, "err", err)
	}
	if sharer, ok := snap.disk.(hostio.BlockSharer); ok && base.disk != nil {
		if got, err := sharer.UnsharedExtents(base.disk); err == nil {
			return clipExtents(got, snap.disk.Size()), nil
		}
	}
	out, err := allocatedExtents(snap.disk)
	if err != nil || base.disk == nil {
		return out, err
	}
	baseExtents, err := allocatedExtents(base.disk)
	return shipping.Union(out, baseExtents), err
}

// clipExtents removes the ranges beyond the end of a disk.
func clipExtents[E hostio.Extent | shipping.Extent](extents []E, size int64) []shipping.Extent {
	var out []shipping.Extent
	for _, extent := range extents {
		e := shipping.Extent(extent)
		if n := min(e.Length, size-e.Offset); n > 0 {
			out = append(out, shipping.Extent{Offset: e.Offset, Length: n})
		}
	}
	return out
}

// allocatedExtents returns the ranges of a volume that contain data.
func allocatedExtents(d hostio.Disk) ([]shipping.Extent, error) {
	var out []shipping.Extent
	err := d.DataRanges(func(offset, length int64) bool {
		out = append(out, shipping.Extent{Offset: offset, Length: length})
		return true
	})
	return out, err
}
