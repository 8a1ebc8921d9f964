package agent

import (
	"context"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// extents are the ranges of a snapshot that have to be read: all that hold anything, or with an
// earlier snapshot those that may differ from it. Storage that knows neither is read as a whole.
func (w *shipWork) extents(ctx context.Context, now, base readable) ([]shipping.Extent, error) {
	if known, ok := now.keeper.(provider.Differ); ok {
		w.a.ships.looking.Lock()
		got, err := known.Differences(ctx, w.a.cfg.Host, now.pool, now.have, base.have)
		w.a.ships.looking.Unlock()
		if err == nil {
			return within(got, now.disk.Size()), nil
		}
		w.a.cfg.Log.Warn("a snapshot is read as a whole: its storage does not say where it holds data", "res", w.job.Resource, "err", err)
	}
	if shares, ok := now.disk.(hostio.Sharer); ok && base.disk != nil {
		if got, err := shares.Unshared(base.disk); err == nil {
			return within(got, now.disk.Size()), nil
		}
	}
	out, err := filled(now.disk)
	if err != nil || base.disk == nil {
		return out, err
	}
	more, err := filled(base.disk)
	return shipping.Union(out, more), err
}

// within leaves out what is behind the end of a disk.
func within(extents []hostio.Extent, size int64) []shipping.Extent {
	var out []shipping.Extent
	for _, e := range extents {
		if n := min(e.Length, size-e.Offset); n > 0 {
			out = append(out, shipping.Extent{Offset: e.Offset, Length: n})
		}
	}
	return out
}

// filled are the ranges of a volume that hold anything.
func filled(d hostio.Disk) ([]shipping.Extent, error) {
	var out []shipping.Extent
	err := d.Filled(func(offset, length int64) bool {
		out = append(out, shipping.Extent{Offset: offset, Length: length})
		return true
	})
	return out, err
}
