package doctor

import (
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/doctor/diagnose"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// markEmptyDisks presents a disk that asks for a day-0 bitmap as new. The nodes do not report the UUID of that bitmap,
// so the disk would seem to have unrelated data.
func markEmptyDisks(d *model.Definition, n diagnose.NodeFacts) {
	for _, vd := range d.Volumes {
		day0, err := drbd.ParseUUID(desired.Day0(vd))
		if err != nil || n.Volumes[vd.Number].Disk != drbd.DiskInconsistent {
			continue
		}
		for peer, gi := range n.Volumes[vd.Number].GI {
			if gi.Current.WithoutRoleBit() == drbd.Day0BitmapUUID(day0) {
				n.Volumes[vd.Number].GI[peer] = drbd.GI{Current: drbd.JustCreated, Flags: gi.Flags}
			}
		}
	}
}
