package rollback

import (
	"fmt"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/restoring"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// alignVolumes gives a definition, whose replicas are all being deleted, the volumes that it had when a snapshot
// was taken. A volume that has grown since then keeps its size.
func alignVolumes(tx *model.Tx, name string, s *model.SnapshotDefinition) (*model.Definition, error) {
	d, _ := tx.Definitions.Get(name)
	next := *d
	next.Deleting, next.Volumes = nil, slices.Clone(d.Volumes) // a deleted definition accepts no new volumes
	for i := range next.Volumes {
		vd := &next.Volumes[i]
		v, existed := volumeOf(s, vd.Number)
		switch {
		case existed:
			vd.Deleting, vd.Stopping, vd.Gross = nil, false, v.Gross
			vd.SizeKiB, vd.MinSizeKiB = max(vd.SizeKiB, v.SizeKiB), max(vd.MinSizeKiB, v.MinSizeKiB)
		case vd.Deleting == nil:
			vd.Deleting = &tx.Now
		}
	}
	tx.PutDefinition(&next)
	for _, v := range s.Volumes {
		if _, exists := d.Volume(v.Number); !exists {
			if _, err := restoring.CreateVolumeDefinition(tx, name, v); err != nil {
				return nil, err
			}
		}
	}
	created, _ := tx.Definitions.Get(name)
	aligned := *created
	aligned.Deleting = d.Deleting
	tx.PutDefinition(&aligned)
	return &aligned, nil
}

func volumeOf(s *model.SnapshotDefinition, number int) (model.SnapshotVolume, bool) {
	i := slices.IndexFunc(s.Volumes, func(v model.SnapshotVolume) bool { return v.Number == number })
	if i < 0 {
		return model.SnapshotVolume{}, false
	}
	return s.Volumes[i], true
}

// VolumeWarnings returns a warning for each volume that a rollback to a snapshot deletes.
func VolumeWarnings(d *model.Definition, s *model.SnapshotDefinition) (out []v1.ApiCallRc) {
	for _, vd := range d.Volumes {
		if _, existed := volumeOf(s, vd.Number); !existed && vd.Deleting == nil {
			out = append(out, v1.ApiCallRc{RetCode: v1.MaskWarn,
				Message: fmt.Sprintf("The rollback deletes volume %d of resource '%s'.", vd.Number, d.Name),
				Cause:   "Snapshot '" + s.Name + "' does not contain it."})
		}
	}
	return out
}

// isGatewayTarget reports whether a target exports a resource. A rollback does not change the target's list of
// volumes.
func isGatewayTarget(w *model.World, d *model.Definition) bool {
	return slices.ContainsFunc(slices.Collect(w.Targets.All), func(t *model.Target) bool {
		return t.Definition == d.Name
	})
}
