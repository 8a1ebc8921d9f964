package replica

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/core/layersetup"
	"github.com/holdfast-storage/holdfast/internal/controller/core/mixing"
	"github.com/holdfast-storage/holdfast/internal/controller/core/sharedpool"
	"github.com/holdfast-storage/holdfast/internal/controller/core/volumekey"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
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
		if err := checkNoOrphan(tx.World, r, *v); err != nil {
			return nil, err
		}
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

// checkNoOrphan rejects a new volume whose name is taken on its node, where it would fail the whole replica.
func checkNoOrphan(w *model.World, r *model.Resource, v model.Volume) error {
	hasName := func(o link.Orphan) bool { return o.Resource == r.Definition && o.Volume == v.Number }
	if st, ok := w.PoolStatus.Get(r.Node, v.Pool); !ok || !slices.ContainsFunc(st.Orphans, hasName) {
		return nil
	}
	return apierror.New(v1.FailExistsVolume, "Cannot add volume %d to resource '%s'.", v.Number, r.Definition).
		Because("storage pool '%s' on node '%s' has an orphan with that name", v.Pool, r.Node).
		Fix("Choose another number with --vlmnr, or remove the orphan and wait until 'orphan list' omits it.").
		Ref("RscDfn", r.Definition).Ref("Node", r.Node)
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
