package replica

import (
	"github.com/holdfast-storage/holdfast/internal/controller/domain/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/layersetup"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/mixing"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/sharedpool"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/volumekey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// complete gives a new replica, whose volumes have their pools, all that its node needs to make
// it. It answers the definition as it is now.
func complete(tx *model.Tx, d *model.Definition, r *model.Resource, in drbdalloc.Request) (*model.Definition, error) {
	if err := layersetup.CheckStack(tx.World, d, r); err != nil {
		return nil, err
	}
	if err := sharedpool.Join(tx.World, r); err != nil {
		return nil, err
	}
	d, err := drbdalloc.Replica(tx, d, r, in)
	if err != nil {
		return nil, err
	}
	for _, v := range r.Volumes {
		if d, err = CompleteVolume(tx, d, r, v.Number, in.With...); err != nil {
			return nil, err
		}
	}
	if drbdalloc.Late(tx, d, r) {
		r.DRBD.Membership.Stage = model.StageOut
	}
	// Also a replica without volumes is refused where the master key is not there.
	return d, volumekey.Give(tx, d, r)
}

// CompleteVolume gives a volume all that its node needs to make it. All new volumes pass here: those
// of a new replica, of a new volume definition, of a diskless replica that gets a disk, and of a
// replica whose deletion is taken back. r is the caller's own copy of the replica, with the
// volume and its pool; the caller stores it. with are the nodes that get a replica in the same
// step. The answer is the definition as it is now.
//
// Each step needs what the steps before it have decided:
//
//  1. The storage has to go together with that of the other replicas; otherwise all else is in vain.
//  2. DRBD's metadata begins as valid, as equal to the valid copy, or as empty. That depends on the
//     storage, and decides where the metadata lies.
//  3. Cache layers get their devices. A file system is made only where DRBD's metadata begins as
//     valid (2).
//  4. The volume gets its key. It is random, so it is made for a volume that nothing stands in the
//     way of any more.
func CompleteVolume(tx *model.Tx, d *model.Definition, r *model.Resource, number int, with ...string) (*model.Definition, error) {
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
	// The replica counts as diskful here, also while its peers have yet to hear of the disk.
	disk := *r
	if disk.Toggle == model.ToggleAddRequested {
		disk.Toggle = model.ToggleAdding
	}
	d, err := drbdalloc.Volume(tx, d, &disk, v, with)
	if err != nil {
		return nil, err
	}
	if err := layersetup.Volume(tx.World, d, vd, &disk, v); err != nil {
		return nil, err
	}
	return d, volumekey.Give(tx, d, r)
}

func volumeOf(r *model.Resource, number int) *model.Volume {
	for i := range r.Volumes {
		if r.Volumes[i].Number == number {
			return &r.Volumes[i]
		}
	}
	return nil
}
