package drbdalloc

import (
	"fmt"
	"strconv"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// KeyBitmapBlock is the property in which LINSTOR records the bitmap block size of a volume or a replica, in KiB.
const KeyBitmapBlock = "BitmapBlockSize"

// RecordedBitmapBlockKiB returns the first value of KeyBitmapBlock in the given properties, or 0 if there is none.
func RecordedBitmapBlockKiB(levels ...map[string]string) (int, error) {
	for _, props := range levels {
		text, set := props[KeyBitmapBlock]
		if !set {
			continue
		}
		kib, err := strconv.Atoi(text)
		if _, invalid := (drbd.MetaLayout{BitmapBlockKiB: kib}).Resolve(); err != nil || invalid != nil {
			return 0, fmt.Errorf("property '%s' has the invalid value '%s'", KeyBitmapBlock, text)
		}
		return kib, nil
	}
	return 0, nil
}

// RequestedBitmapBlockKiB returns the bitmap block size that the properties request for a new volume, or 0.
func RequestedBitmapBlockKiB(w *model.World, d *model.Definition, vd model.VolumeDefinition) int {
	levels := w.VolumeScope(d, &vd).VolumeDefinitionOptions()
	kib, _ := strconv.Atoi(prop.FirstNonEmpty("BitmapBlockSizeNewResource", levels...)) // an unset value is 0
	return kib
}

// BitmapBlockKiB returns the bitmap block size for a new disk: that of the volume's other disks, if it has any.
func BitmapBlockKiB(w *model.World, d *model.Definition, vd model.VolumeDefinition) int {
	for r := range w.Resources.Under(d.Name) {
		if _, has := r.Volume(vd.Number); has && (hasDisk(r) || r.Toggle != model.ToggleNone) {
			return vd.BitmapBlockKiB
		}
	}
	return RequestedBitmapBlockKiB(w, d, vd)
}

// SetBitmapBlock stores the bitmap block size of a volume and returns the updated definition.
func SetBitmapBlock(tx *model.Tx, d *model.Definition, number, kib int) *model.Definition {
	if vd, ok := d.Volume(number); ok && vd.BitmapBlockKiB != kib {
		vd.BitmapBlockKiB = kib
		tx.PutVolumeDefinition(d.Name, vd)
		d, _ = tx.Definitions.Get(d.Name)
	}
	return d
}
