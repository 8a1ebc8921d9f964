package placement

import (
	"cmp"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placer"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/core/sharedpool"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// checkFreeSpace checks that a pool has space for an additional kib.
func checkFreeSpace(w *model.World, p *model.Pool, kib int64) error {
	pp := Pool(w, p)
	if pp.Diskless || !pp.CapacityKnown || kib <= 0 {
		return nil
	}
	usable := placer.UsableKiB(pp)
	if usable >= kib {
		return nil
	}
	return apierror.New(v1.FailNotEnoughFreeSpace, "Storage pool '%s' on node '%s' does not have enough space.",
		p.Name, p.Node).
		Because("%d KiB are needed, but only %d KiB are available: %d KiB of %d KiB are free, "+
			"and %d KiB are committed to volumes",
			kib, usable, pp.FreeKiB, pp.TotalKiB, pp.ReservedKiB).
		Fix("Choose a smaller size or another pool, or add storage%s.", ratioHint(pp)).
		Ref("Node", p.Node).Ref("StorPoolDfn", p.Name)
}

func ratioHint(p *placer.Pool) string {
	if !p.Thin {
		return ""
	}
	return ", or raise " + placer.KeyRatio + " if you accept the risk of a full pool"
}

// checkPoolUsable rejects a pool whose storage is known to have a problem that prevents creating volumes.
func checkPoolUsable(w *model.World, p *model.Pool) error {
	st, ok := w.PoolStatus.Get(p.Node, p.Name)
	if !ok || st.Problem == nil || !w.Online(p.Node) {
		return nil
	}
	return apierror.New(v1.FailStoragePoolConfigurationError, "Storage pool '%s' on node '%s' cannot be used.",
		p.Name, p.Node).
		Because("%s", st.Problem.Message).Detail("%s", st.Problem.Cause).
		Fix("%s The satellite rescans the pool automatically.", st.Problem.Correction).Ref("Node", p.Node).
		Ref("StorPoolDfn", p.Name)
}

// CheckReplicaSpace checks that the pools of a manually created replica have enough space.
func CheckReplicaSpace(w *model.World, d *model.Definition, spec replica.Spec) error {
	if spec.Diskless != model.Diskful {
		return nil
	}
	if _, exists := w.Resources.Get(d.Name, spec.Node); exists {
		return nil
	}
	neededKiB := map[string]int64{}
	for _, vd := range d.Volumes {
		if vd.Deleting != nil {
			continue
		}
		kib, err := StorageKiB(w, d, vd, spec.Stack)
		if err != nil {
			return err
		}
		// A replica that joins existing volumes in a shared pool needs no space.
		if p, err := replica.PoolFor(w, d, vd, spec); err == nil && sharedpool.Owner(w, d.Name, p.SharedSpace) == nil {
			neededKiB[p.Name] += kib
		}
	}
	return checkNewDisk(w, d, spec.Node, spec.Stack, neededKiB)
}

// CheckSpaceToAddDisk checks that the pools have enough space to add a disk to a diskless replica.
func CheckSpaceToAddDisk(w *model.World, d *model.Definition, r *model.Resource, disk replica.Disk) error {
	neededKiB := map[string]int64{}
	for _, v := range r.Volumes {
		vd, ok := d.Volume(v.Number)
		if !ok {
			continue
		}
		p, err := replica.PoolFor(w, d, vd, replica.Spec{
			Node:         r.Node,
			Pool:         disk.Pool,
			FallbackPool: disk.FallbackPool,
			Props:        r.Props,
		})
		if err != nil {
			return err
		}
		if model.Key(p.Name) != model.Key(v.Pool) {
			kib, err := StorageKiB(w, d, vd, r.Stack)
			if err != nil {
				return err
			}
			neededKiB[p.Name] += kib
		}
	}
	return checkNewDisk(w, d, r.Node, disk.StackOn(w, d, r), neededKiB)
}

// CheckSpaceForNewVolume checks that the pools of a deployed definition have enough space for an additional
// volume. props are the properties of the volume's definition.
func CheckSpaceForNewVolume(w *model.World, definition string, kib int64, props map[string]string) error {
	for r := range w.Resources.Under(definition) {
		if r.Deleting != nil || r.Diskless != model.Diskful {
			continue
		}
		gross := kib
		if d, ok := w.Definitions.Get(definition); ok {
			var err error
			if gross, err = StorageKiB(w, d, model.VolumeDefinition{SizeKiB: kib}, r.Stack); err != nil {
				return err
			}
		}
		if p, ok := w.Pools.Get(r.Node, replica.PoolForNewVolume(r, props)); ok {
			if err := checkFreeSpace(w, p, gross); err != nil {
				return err
			}
		}
	}
	return nil
}

// CheckSpaceToGrow checks that the pool of every replica has enough space for a volume to grow.
func CheckSpaceToGrow(w *model.World, d *model.Definition, number int, moreKiB int64) error {
	for r := range w.Resources.Under(d.Name) {
		v, ok := r.Volume(number)
		if !ok || r.Deleting != nil {
			continue
		}
		vd, _ := d.Volume(number)
		before, err := StorageKiB(w, d, vd, r.Stack)
		if err != nil {
			return err
		}
		vd.SizeKiB += moreKiB
		after, err := StorageKiB(w, d, vd, r.Stack)
		if err != nil {
			return err
		}
		if p, ok := w.Pools.Get(r.Node, v.Pool); ok {
			if err := cmp.Or(checkFreeSpace(w, p, after-before), checkRoomToGrow(w, r, p, after-before)); err != nil {
				return err
			}
		}
	}
	return nil
}

// CheckSpaceForLargerClone checks that the pools in w have space for the part of a clone that it cannot share with
// its snapshot. planned is w with the clone's replicas.
func CheckSpaceForLargerClone(w, planned *model.World, name string, s *model.SnapshotDefinition) error {
	d, _ := planned.Definitions.Get(name)
	for r := range planned.Resources.Under(name) {
		neededKiB := map[string]int64{}
		for _, source := range s.Volumes {
			v, _ := r.Volume(source.Number)
			vd, _ := d.Volume(source.Number)
			neededKiB[v.Pool] += vd.SizeKiB - source.SizeKiB
			if p, ok := w.Pools.Get(r.Node, v.Pool); ok {
				if err := checkFreeSpace(w, p, neededKiB[v.Pool]); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
