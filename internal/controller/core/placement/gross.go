package placement

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// StorageKiB returns the size of the storage that a volume definition needs below the layers of a stack. It
// returns an error if the layers do not support that size.
func StorageKiB(w *model.World, d *model.Definition, vd model.VolumeDefinition, stack []v1.LayerType) (int64, error) {
	if vd.Gross {
		return vd.SizeKiB, nil
	}
	kib := vd.RequiredKiB()
	if model.HasLayer(stack, v1.LayerTypeDrbd) {
		gross, err := drbd.GrossKiB(kib, drbd.MetaLayout{Peers: drbdalloc.PeerSlots(w, d, nil),
			BitmapBlockKiB: drbdalloc.BitmapBlockKiB(w, d, vd)})
		if err != nil {
			return 0, err
		}
		kib = gross
	}
	return kib + capability.HeadersKiB(stack), nil
}

// UsableKiB returns the usable size of a volume that has kib of storage below the layers of a stack, or 0 if
// the overhead leaves nothing.
func UsableKiB(w *model.World, d *model.Definition, kib int64, stack []v1.LayerType) int64 {
	kib = max(0, kib-capability.HeadersKiB(stack))
	if !model.HasLayer(stack, v1.LayerTypeDrbd) {
		return kib
	}
	net, err := drbd.NetKiB(kib, drbd.MetaLayout{Peers: drbdalloc.PeerSlots(w, d, nil)})
	if err != nil {
		return 0
	}
	return net
}

// volumeSizes returns the storage sizes of a definition's volumes.
func volumeSizes(w *model.World, d *model.Definition, stack []v1.LayerType) ([]int64, error) {
	var out []int64
	for _, vd := range d.Volumes {
		if vd.Deleting != nil {
			continue
		}
		kib, err := StorageKiB(w, d, vd, stack)
		if err != nil {
			return nil, err
		}
		out = append(out, kib)
	}
	return slices.Clip(out), nil
}
