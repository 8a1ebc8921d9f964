package model

import (
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// StorageKiB is the size of the storage in KiB that a volume of a replica takes below
// its layers. Further devices of the volume, such as one for a cache, are not in it.
func StorageKiB(vd *VolumeDefinition, r *Resource, v *Volume) int64 {
	kib := vd.SizeKiB
	if vd.Gross || r.Diskless != Diskful && r.Toggle == ToggleNone {
		return kib
	}
	for _, l := range r.Stack {
		if l == v1.LayerTypeDrbd && r.DRBD != nil {
			if gross, err := drbd.GrossKiB(kib, drbd.MetaLayout{Peers: r.DRBD.PeerSlots, External: v.hasPart(capability.DRBDMeta)}); err == nil {
				kib = gross
			}
		}
		if row, _ := capability.LayerOf(l); row.HeaderKiB > 0 {
			kib = up(kib, 1<<10) + row.HeaderKiB
		}
	}
	return kib
}

func (v *Volume) hasPart(suffix string) bool {
	for _, p := range v.Parts {
		if p.Suffix == suffix {
			return true
		}
	}
	return false
}

func up(n, to int64) int64 { return (n + to - 1) / to * to }
