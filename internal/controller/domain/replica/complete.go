package replica

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/layersetup"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/mixing"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/sharedpool"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/volumekey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// prepareReplica fills in everything that a node needs to create a new replica, whose volumes must already
// have their pools. It returns the updated definition.
func prepareReplica(
	tx *model.Tx, d *model.Definition, r *model.Resource, in drbdalloc.Request,
) (*model.Definition, error) {
	if err := layersetup.CheckStack(tx.World, d, r); err != nil {
		return nil, err
	}
	if err := sharedpool.Join(tx.World, r); err != nil {
		return nil, err
	}
	d, err := drbdalloc.PrepareReplica(tx, d, r, in)
	if err != nil {
		return nil, err
	}
	for _, v := range r.Volumes {
		if d, err = CompleteVolume(tx, d, r, v.Number, in.AddedNodes...); err != nil {
			return nil, err
		}
	}
	if drbdalloc.JoinsExistingData(tx, d, r) {
		r.DRBD.Membership.Stage = model.StageExcluded
	}
	// This also rejects a replica without volumes if the master key is not available.
	return d, volumekey.AssignKeys(tx, d, r)
}

// CompleteVolume fills in everything that a node needs to create a volume. It is called for every new volume:
// for a new replica, a new volume definition, a diskless replica that gets a disk, and a replica whose
// deletion is canceled. r is the caller's private copy of the replica and already contains the volume and its
// pool; the caller stores it. addedNodes are the nodes that get a replica in the same operation.
// CompleteVolume returns the updated definition.
//
// Each step depends on the decisions of the previous steps:
//
//  1. The storage must be compatible with that of the other replicas. Otherwise the remaining steps are
//     pointless.
//  2. The DRBD metadata is initialized as valid, as identical to the valid replica, or as empty. This
//     depends on the storage and determines where the metadata is located.
//  3. Cache layers get their devices. A file system is created only where step 2 initialized the metadata as
//     valid.
//  4. The volume gets its key. The key is random, so it is generated only after all checks have passed.
func CompleteVolume(
	tx *model.Tx, d *model.Definition, r *model.Resource, number int, addedNodes ...string,
) (*model.Definition, error) {
	vd, defined := d.Volume(number)
	v := volumeOf(r, number)
	if !defined || v == nil {
		return d, nil
	}
	if err := mixing.Check(tx.World, d, r, number); err != nil {
		return nil, err
	}
	if err := sharedpool.Check(tx.World, r); err != nil {
		return nil, err
	}
	if isAddedWhileRunning(tx, d, r, number) {
		v.HotAdd = model.HotAddQueued
	}
	// Prepare the volume as for a diskful replica, even if the peers do not know about the disk yet.
	asDiskful := *r
	if asDiskful.Toggle == model.ToggleAddRequested {
		asDiskful.Toggle = model.ToggleAdding
	}
	d, err := drbdalloc.PrepareVolume(tx, d, &asDiskful, v, addedNodes)
	if err != nil {
		return nil, err
	}
	if err := layersetup.PrepareVolume(tx.World, d, vd, &asDiskful, v); err != nil {
		return nil, err
	}
	return d, volumekey.AssignKeys(tx, d, r)
}

// isAddedWhileRunning reports whether a transaction adds a volume to a DRBD resource that may have a Primary.
func isAddedWhileRunning(tx *model.Tx, d *model.Definition, r *model.Resource, number int) bool {
	old, existed := tx.Base().Resources.Get(r.Definition, r.Node)
	if !existed || old.DRBD == nil || old.Deleting != nil {
		return false
	}
	_, hadVolume := old.Volume(number)
	return !hadVolume && slices.ContainsFunc(d.Volumes, func(vd model.VolumeDefinition) bool {
		return vd.Initialized && vd.Deleting == nil
	})
}

func volumeOf(r *model.Resource, number int) *model.Volume {
	for i := range r.Volumes {
		if r.Volumes[i].Number == number {
			return &r.Volumes[i]
		}
	}
	return nil
}
