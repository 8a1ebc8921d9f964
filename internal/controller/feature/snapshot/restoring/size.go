package restoring

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// dataKiB returns the size of the device that users of a snapshotted volume saw. It may exceed the size of the
// volume definition, because pools round sizes up, and a file system may fill all of it. If the size was not
// recorded, the result is an upper bound. It is 0 if nothing is known.
func dataKiB(w *model.World, s *model.SnapshotDefinition, n model.SnapshotNode, dev model.SnapshotDevice) int64 {
	if dev.UsableKiB > 0 {
		return dev.UsableKiB
	}
	st, _ := w.SnapshotStatus.Get(s.Definition, n.Node)
	rep, _ := st.Snapshot(n.UUID)
	for _, v := range rep.Volumes {
		if v.Number == dev.Number && v.Suffix == "" {
			return max(v.SizeKiB-headerKiB(n, dev), 0)
		}
	}
	if dev.Backup != nil { // its node reports it only some time after the download
		return max(dev.Backup.StorageKiB-headerKiB(n, dev), 0)
	}
	return 0
}

// oldMetadata returns where a snapshot has DRBD's internal metadata, if the restored volume is larger and would
// expose it. The range is empty unless the end of the data is certain.
func oldMetadata(
	s *model.SnapshotDefinition, vd model.VolumeDefinition, n model.SnapshotNode, dev model.SnapshotDevice,
) link.Range {
	// The metadata is at the end of the storage, which LVM rounds up to its extents.
	const slackKiB = 4 << 10
	i := slices.IndexFunc(s.Volumes, func(v model.SnapshotVolume) bool { return v.Number == dev.Number })
	if i < 0 || !model.HasLayer(n.Stack, v1.LayerTypeDrbd) || drbdalloc.HadExternalMetadata(dev) {
		return link.Range{}
	}
	old := s.Volumes[i]
	endKiB, err := drbd.GrossKiB(dev.UsableKiB, drbd.MetaLayout{Peers: n.PeerSlots, BitmapBlockKiB: old.BitmapBlockKiB})
	isCurrent := dev.UsableKiB >= old.SizeKiB || (old.Gross && endKiB >= old.SizeKiB)
	isCertain := err == nil && isCurrent && !old.Resizing
	if !isCertain || vd.SizeKiB <= old.SizeKiB {
		return link.Range{}
	}
	return link.Range{FromKiB: dev.UsableKiB, ToKiB: endKiB + slackKiB}
}

// headerKiB returns the size of the header that precedes the data of a snapshot. If it was not recorded, the
// result is the default size.
func headerKiB(n model.SnapshotNode, dev model.SnapshotDevice) int64 {
	if dev.UsableKiB > 0 {
		return dev.HeaderKiB
	}
	if luks, _ := capability.LayerOf(v1.LayerTypeLuks); model.HasLayer(n.Stack, luks.Type) {
		return luks.HeaderKiB
	}
	return 0
}

// reserveCopiedSizes ensures that the targets of a copy hold all data of a snapshot, although another pool or
// another layer stack rounds sizes differently.
func reserveCopiedSizes(tx *model.Tx, in Request, parts []model.SnapshotNode) error {
	if !in.copies {
		return nil
	}
	for _, n := range parts {
		for _, dev := range n.Devices {
			if err := reserveSize(tx, in, n, dev); err != nil {
				return err
			}
		}
	}
	return nil
}

// reserveSharedSizes ensures that DRBD hides or overwrites no data of a new replica that shares the blocks of a
// snapshot.
func reserveSharedSizes(tx *model.Tx, in Request, to destination) error {
	r, _ := tx.Resources.Get(in.To.Name, to.node)
	if in.copies || r.DRBD == nil {
		return nil
	}
	for _, dev := range to.from.Devices {
		// Without internal metadata, the data may fill the whole storage.
		isFull := !model.HasLayer(to.from.Stack, v1.LayerTypeDrbd) || drbdalloc.HadExternalMetadata(dev)
		v, _ := r.Volume(dev.Number)
		addsMetadata := isFull && !drbdalloc.HasMetaPart(v.Parts)
		if !addsMetadata && !exceedsExactSize(tx.World, in, r, to.from, dev) {
			continue
		}
		if err := reserveSize(tx, in, to.from, dev); err != nil {
			return err
		}
	}
	return nil
}

// exceedsExactSize reports whether the property DrbdOptions/ExactSize may make the device of r smaller than the data
// of a snapshot.
func exceedsExactSize(
	w *model.World, in Request, r *model.Resource, n model.SnapshotNode, dev model.SnapshotDevice,
) bool {
	d, _ := w.Definitions.Get(r.Definition)
	if !desired.HasExactSize(w, d) {
		return false
	}
	if dev.UsableKiB == 0 && hadExactSize(w, in.Snapshot, dev) {
		return false // the upper bound of its size would enlarge the device needlessly
	}
	vd, _ := d.Volume(dev.Number)
	v, _ := r.Volume(dev.Number)
	sizeKiB := dataKiB(w, in.Snapshot, n, dev)
	return sizeKiB == 0 || sizeKiB > desired.ExactKiB(vd, r, v)
}

func hadExactSize(w *model.World, s *model.SnapshotDefinition, dev model.SnapshotDevice) bool {
	if dev.Backup != nil {
		return dev.Backup.ExactSize
	}
	source, ok := w.Definitions.Get(s.Definition)
	return ok && desired.HasExactSize(w, source)
}

// reserveSize ensures that the usable size of a volume is at least that of a snapshot's device.
func reserveSize(tx *model.Tx, in Request, n model.SnapshotNode, dev model.SnapshotDevice) error {
	sizeKiB := dataKiB(tx.World, in.Snapshot, n, dev)
	if sizeKiB == 0 {
		return apierror.New(v1.FailNotConnected, "The snapshot cannot be restored from node '%s' yet.", n.Node).
			Because("the node has not reported the size of volume %d", dev.Number).
			Fix("Repeat the command in a moment.").Ref("Node", n.Node)
	}
	d, _ := tx.Definitions.Get(in.To.Name)
	if vd, ok := d.Volume(dev.Number); ok && (sizeKiB > vd.MinSizeKiB || vd.Gross) {
		vd.MinSizeKiB, vd.Gross = max(vd.MinSizeKiB, sizeKiB), false
		tx.PutVolumeDefinition(d.Name, vd)
	}
	return nil
}
