package model

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// StorageKiB returns the size of the backing storage that a replica's volume needs, including the overhead of
// its layers. Additional devices of the volume, such as a cache, are not included.
func StorageKiB(vd *VolumeDefinition, r *Resource, v *Volume) int64 {
	kib := vd.SizeKiB
	if vd.Gross || (r.Diskless != Diskful && r.Toggle == ToggleNone) {
		return kib
	}
	for _, l := range r.Stack {
		if l == v1.LayerTypeDrbd && r.DRBD != nil {
			if gross, err := drbd.GrossKiB(kib, drbd.MetaLayout{
				Peers:          r.DRBD.PeerSlots,
				BitmapBlockKiB: vd.BitmapBlockKiB,
				External:       v.hasPart(capability.DRBDMetaSuffix),
			}); err == nil {
				kib = gross
			}
		}
		if layer, _ := capability.LayerOf(l); layer.HeaderKiB > 0 {
			kib = roundUp(kib, 1<<10) + layer.HeaderKiB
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

func roundUp(n, multiple int64) int64 { return (n + multiple - 1) / multiple * multiple }
