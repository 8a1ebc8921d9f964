package desired

import (
	"slices"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Trash returns the disks of the trash in a pool, oldest first.
func Trash(w *model.World, at model.Location) (out []link.TrashDisk) {
	deleted := map[string]time.Time{}
	for e, k := range w.TrashIn(at) {
		deleted[e.ID] = e.Deleted
		d := link.TrashDisk{Entry: e.ID, Replica: k.UUID, Group: e.Definition.Group, Rank: trashRank(e, k),
			UsedKiB: k.UsedKiB[model.Key(at.Pool)], SharesBlocks: e.SharesBlocks, Pending: !k.Stored,
			Purge: e.IsPurging(k)}
		for _, v := range k.Volumes {
			for _, part := range append([]model.VolumePart{{Pool: v.Pool}}, v.Parts...) {
				if strings.EqualFold(part.Pool, at.Pool) {
					d.Devices = append(d.Devices, link.TrashDevice{Volume: v.Number, Suffix: part.Suffix,
						UUID: v.UUID + part.Suffix, Optional: slices.Contains(k.Absent, v.Number)})
				}
			}
		}
		out = append(out, d)
	}
	slices.SortStableFunc(out, func(a, b link.TrashDisk) int { return deleted[a.Entry].Compare(deleted[b.Entry]) })
	return out
}

func trashRank(e *model.TrashEntry, k *model.TrashDisk) link.TrashRank {
	isSubstitute := func(o model.TrashDisk) bool { return o.UUID != k.UUID && o.UpToDate && o.Stored }
	if k.DRBD == nil || !slices.ContainsFunc(e.Disks, isSubstitute) {
		return link.TrashLastCopy
	}
	first := slices.IndexFunc(e.Disks, func(o model.TrashDisk) bool { return o.UpToDate })
	if e.Disks[first].UUID == k.UUID {
		return link.TrashPreferred
	}
	return link.TrashSpare
}
