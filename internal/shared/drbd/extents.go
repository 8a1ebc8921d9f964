package drbd

import (
	"cmp"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// MaxDifferences limits the ranges that are recorded for a volume and a pair of replicas.
const MaxDifferences = 64

// MergeExtents returns at most limit sorted, disjoint extents that cover the given extents. If necessary, it merges
// neighbors, starting with the closest. The limit must be positive.
func MergeExtents(extents []v1.Extent, limit int) []v1.Extent {
	out := coalesce(slices.SortedFunc(slices.Values(extents), func(a, b v1.Extent) int {
		return cmp.Compare(a.Offset, b.Offset)
	}), 0)
	for gap := int64(4096); len(out) > limit; gap *= 2 {
		out = coalesce(out, gap)
	}
	return out
}

// coalesce merges sorted extents that are at most gap bytes apart.
func coalesce(extents []v1.Extent, gap int64) (out []v1.Extent) {
	for _, e := range extents {
		if last := len(out) - 1; last >= 0 && e.Offset <= out[last].Offset+out[last].Length+gap {
			out[last].Length = max(out[last].Length, e.Offset+e.Length-out[last].Offset)
			continue
		}
		out = append(out, e)
	}
	return out
}
