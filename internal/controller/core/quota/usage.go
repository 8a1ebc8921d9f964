package quota

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Components of a usage.
const (
	volumeCount = iota
	snapshotCount
	sizeKiB
	storageKiB
)

// usage holds the amounts that the quotas limit.
type usage [storageKiB + 1]int64

func (u usage) add(other usage, sign int64) usage {
	for i := range u {
		u[i] += sign * other[i]
	}
	return u
}

// roundingKiB is how much larger than its nominal size a copied volume can be because of extents and headers.
// The copy is not charged for that, so that it fits into the same quota as the original.
const roundingKiB = 64 << 10

// usageOf returns what a resource definition consumes. Thin volumes and snapshots count with the size to which
// they can grow, because no request is needed to fill them.
func usageOf(w *model.World, d *model.Definition) (u usage) {
	snapshots := slices.Collect(w.UserSnapshots(d.Name))
	if d.Deleting != nil && d.Rollback == nil {
		return u
	}
	// A volume also counts if it only exists in a snapshot, such as one that was received from another cluster.
	largestKiB, ports := map[int]int64{}, 0
	for _, vd := range d.Volumes {
		if vd.Deleting == nil {
			largestKiB[vd.Number] = max(vd.SizeKiB, vd.MinSizeKiB-roundingKiB)
		}
	}
	for r := range w.Resources.Under(d.Name) {
		if r.DRBD != nil {
			ports = max(ports, len(r.DRBD.Ports))
		}
		for _, v := range r.Volumes {
			vd, ok := d.Volume(v.Number)
			if !ok || vd.Deleting != nil {
				continue
			}
			data, parts := max(vd.SizeKiB, vd.MinSizeKiB-roundingKiB), partsKiB(w, d, vd, r, v)
			largestKiB[v.Number] = max(largestKiB[v.Number], data+parts)
			u[storageKiB] += parts
			if r.Diskless == model.Diskful || r.Toggle != model.ToggleNone {
				u[storageKiB] += max(data, model.StorageKiB(&vd, r, &v))
			}
		}
	}
	u[storageKiB] += requestedKiB(w, d)
	for _, s := range snapshots {
		// A rollback must be possible in a full group.
		if s.Deleting != nil || s.Safety != nil {
			continue
		}
		u[snapshotCount]++
		for _, v := range s.Volumes {
			kib := snapshotKiB(s, v)
			largestKiB[v.Number] = max(largestKiB[v.Number], kib)
			u[storageKiB] += kib * copiesOf(w, s)
		}
	}
	for _, kib := range largestKiB {
		u[sizeKiB] += kib
	}
	u[volumeCount] = int64(max(len(largestKiB), ports, 1))
	return u
}

// copiesOf returns the number of nodes that have a snapshot, or that will get it without another request.
func copiesOf(w *model.World, s *model.SnapshotDefinition) int64 {
	copies := int64(len(s.Nodes))
	for r := range w.Resources.Under(s.Definition) {
		if _, has := s.OnNode(r.Node); !has && slices.Contains(r.WantedSnapshots, s.UUID) {
			copies++
		}
	}
	return copies
}

// requestedKiB returns the size of the disks that the replica count of a resource asks for, and that do not exist yet.
// Balancing adds them without another request.
func requestedKiB(w *model.World, d *model.Definition) (sum int64) {
	missing := int64(d.ReplicaCount)
	for r := range w.Resources.Under(d.Name) {
		if r.Diskless == model.Diskful || r.Toggle != model.ToggleNone {
			missing--
		}
	}
	for _, vd := range d.Volumes {
		if vd.Deleting == nil {
			sum += max(0, missing) * vd.SizeKiB
		}
	}
	return sum
}

// partsKiB returns the size of the caches and the external metadata of a volume.
func partsKiB(
	w *model.World, d *model.Definition, vd model.VolumeDefinition, r *model.Resource, v model.Volume,
) (sum int64) {
	// The errors are ignored, because a node creates no device whose size is invalid.
	for _, p := range v.Parts {
		var kib int64
		if p.Suffix == capability.DRBDMetaSuffix && r.DRBD != nil {
			kib, _ = drbd.ExternalMetaKiB(vd.SizeKiB,
				drbd.MetaLayout{Peers: r.DRBD.PeerSlots, BitmapBlockKiB: vd.BitmapBlockKiB, External: true})
		} else {
			kib, _ = capability.PartOf(p.Suffix).SizeKiB(desired.VolumeProps(w, d, vd, r, v), vd.SizeKiB)
		}
		sum += max(kib, p.SizeKiB)
	}
	return sum
}

// snapshotKiB returns the size of a volume in a snapshot. The storage of a backup can be much larger than the
// volume size that its manifest claims.
func snapshotKiB(s *model.SnapshotDefinition, v model.SnapshotVolume) int64 {
	actual := v.MinSizeKiB
	for _, n := range s.Nodes {
		for _, dev := range n.Devices {
			if dev.Number == v.Number && dev.Backup != nil {
				actual = max(actual, dev.Backup.StorageKiB)
			}
		}
	}
	return max(v.SizeKiB, actual-roundingKiB)
}
