package drbdalloc

import (
	"cmp"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// PrepareVolume decides how the DRBD metadata on a replica's new disk is initialized and where it is stored.
// It does nothing for a replica without DRBD or without a disk. addedNodes are the nodes that get a replica
// in the same transaction. The name of the node whose content is valid (the winner) is recorded in the volume
// definition. PrepareVolume returns the updated definition.
func PrepareVolume(
	tx *model.Tx, d *model.Definition, r *model.Resource, v *model.Volume, addedNodes []string,
) (*model.Definition, error) {
	vd, ok := d.Volume(v.Number)
	if !ok || r.DRBD == nil || !hasDisk(r) {
		return d, nil
	}
	if err := checkSyncSource(tx.World, d, vd, r); err != nil {
		return nil, err
	}
	if err := addMetaPart(tx.World, d, vd, r, v); err != nil {
		return nil, err
	}
	if v.From == nil { // a restored volume has the layout of its snapshot
		d = SetBitmapBlock(tx, d, v.Number, BitmapBlockKiB(tx.World, d, vd))
	}
	v.Start = chooseStartMode(tx, d, vd, r, *v, addedNodes)
	v.SharesKey, v.BlankDigest = mayShareKey(tx, d, vd, r, *v), ""
	v.Day0Bitmap = getsDay0Bitmap(tx.World, tx.Base(), d, vd, r, *v)
	return recordWinner(tx, d, r.Node, *v), nil
}

// recordWinner records the node whose volume starts as the winner, so that no other replica becomes the
// winner too.
func recordWinner(tx *model.Tx, d *model.Definition, node string, v model.Volume) *model.Definition {
	if vd, ok := d.Volume(v.Number); !ok || v.Start != string(drbd.StartWinner) || vd.Props[KeyWinner] == node {
		return d
	}
	next := withWinner(d, v.Number, node)
	tx.PutDefinition(next)
	return next
}

func withWinner(d *model.Definition, number int, node string) *model.Definition {
	next := *d
	next.Volumes = slices.Clone(d.Volumes)
	for i := range next.Volumes {
		if next.Volumes[i].Number == number {
			next.Volumes[i].Props = withProp(next.Volumes[i].Props, KeyWinner, node)
		}
	}
	return &next
}

// chooseStartMode returns how the metadata of a replica's new volume is initialized: as the winner, whose
// content is valid by definition; without an initial sync, because it is known to read the same as the
// winner; or as empty, with a full sync. addedNodes are the nodes that get a replica in the same transaction.
//
// The initial sync is skipped only if the winner knows about the replica from the start. A replica that is
// added in a later transaction may find the winner already in use, even if that has not been reported yet,
// and DRBD keeps no bitmap for a node that it has never known.
func chooseStartMode(
	tx *model.Tx, d *model.Definition, vd model.VolumeDefinition, r *model.Resource, v model.Volume,
	addedNodes []string,
) string {
	if vd.Initialized || vd.SourceLost {
		return string(drbd.StartFull)
	}
	winner := vd.Props[KeyWinner]
	if model.Key(winner) == model.Key(r.Node) {
		return string(drbd.StartWinner)
	}
	w := tx.World
	winnerReplica, winnerExists := w.Resources.Get(d.Name, winner)
	winnerAdded := slices.ContainsFunc(addedNodes, func(n string) bool {
		return winner != "" && model.Key(n) == model.Key(winner)
	})
	switch {
	case !winnerExists && !winnerAdded, winnerExists && !hasDisk(winnerReplica):
		return string(drbd.StartWinner)
	case !winnerExists || existedBefore(tx, d.Name, winner, v.Number) || isInitialSyncForced(w, d):
		return string(drbd.StartFull)
	}
	winnerVolume, ok := winnerReplica.Volume(v.Number)
	if v.From != nil || winnerVolume.From != nil {
		if winnerReplica.DeletionCount == 0 && restoredDataID(winnerVolume) != "" &&
			restoredDataID(winnerVolume) == restoredDataID(v) {
			return string(drbd.StartSkip)
		}
		return string(drbd.StartFull)
	}
	if v.HotAdd != "" {
		// A resource cannot fail over during the initial sync of any of its volumes. That is worse than a difference in
		// blocks that were never written.
		return string(drbd.StartSkip)
	}
	if !ok && winnerReplica.Deleting == nil && len(winnerReplica.Volumes) > 0 {
		// The winner gets the new volume in this same transaction, but after this replica.
		winnerVolume, ok = winnerReplica.Volumes[0], true
	}
	// A winner whose deletion was canceled starts with a generation of its own.
	if !ok || winnerReplica.DeletionCount > 0 {
		return string(drbd.StartFull)
	}
	if !desired.IsZeroFilled(w, winnerReplica.Node, winnerVolume.Pool, winnerReplica.Stack) ||
		!desired.IsZeroFilled(w, r.Node, v.Pool, r.Stack) {
		return string(drbd.StartFull)
	}
	return string(drbd.StartSkip)
}

// restoredDataID identifies the data of a volume that is restored from a snapshot, if other replicas may have
// identical data. Otherwise it returns "". The location of the DRBD metadata must be unchanged, because it
// determines which part of the storage is data.
func restoredDataID(v model.Volume) string {
	if v.IsCopying() {
		return v.From.DataID
	}
	if v.From == nil || v.From.ExternalMetadata != HasMetaPart(v.Parts) {
		return ""
	}
	return v.From.DataID
}

// HadExternalMetadata reports whether a snapshot was taken of a volume with external DRBD metadata.
func HadExternalMetadata(dev model.SnapshotDevice) bool {
	return HasMetaPart(dev.Parts) || (dev.Backup != nil && dev.Backup.ExternalMetadata)
}

// HasMetaPart reports whether the parts of a volume include external DRBD metadata.
func HasMetaPart(parts []model.VolumePart) bool {
	return slices.ContainsFunc(parts, func(p model.VolumePart) bool { return p.Suffix == capability.DRBDMetaSuffix })
}

// existedBefore reports whether a replica's volume existed before this transaction.
func existedBefore(tx *model.Tx, definition, node string, number int) bool {
	r, ok := tx.Base().Resources.Get(definition, node)
	if !ok {
		return false
	}
	_, has := r.Volume(number)
	return has
}

// JoinsExistingData reports whether a new replica is an additional diskful replica of volumes that may
// already be in use.
func JoinsExistingData(tx *model.Tx, d *model.Definition, r *model.Resource) bool {
	return r.DRBD != nil && r.Diskless == model.Diskful && slices.ContainsFunc(r.Volumes, func(v model.Volume) bool {
		vd, _ := d.Volume(v.Number)
		return vd.Initialized ||
			(v.Start == string(drbd.StartFull) && existedBefore(tx, d.Name, vd.Props[KeyWinner], v.Number))
	})
}

func hasDisk(r *model.Resource) bool {
	return r.Diskless == model.Diskful || r.Toggle == model.ToggleAdding
}

// RecreateStartMode returns the start mode of a volume that may have to be recreated under its old UUID after
// its deletion was canceled. The recreated disk is empty, so it must not claim to be UpToDate once the peers
// may have data, and the peers must not mistake it for the previous disk.
func RecreateStartMode(vd model.VolumeDefinition, v model.Volume) string {
	if v.Start == "" || (v.Start == string(drbd.StartWinner) && !vd.Initialized) {
		return v.Start
	}
	return string(drbd.StartFull)
}

// checkSyncSource rejects a new disk while all diskful replicas of its volume are being deleted. The new disk
// would wait for their data forever and would prevent the volume from being reinitialized once they are gone.
func checkSyncSource(w *model.World, d *model.Definition, vd model.VolumeDefinition, r *model.Resource) error {
	if !vd.Initialized || r.MayHaveFormerDisk {
		return nil
	}
	deletingNode := ""
	for o := range w.Resources.Under(d.Name) {
		_, has := o.Volume(vd.Number)
		diskless := o.Diskless != model.Diskful && o.Toggle == model.ToggleNone
		isSource := has && o.DRBD != nil && !diskless
		if !isSource || model.Key(o.Node) == model.Key(r.Node) {
			continue
		}
		if o.Deleting == nil {
			return nil
		}
		deletingNode = cmp.Or(deletingNode, o.Node)
	}
	if deletingNode == "" {
		return nil
	}
	return apierror.New(v1.FailInUse, "Cannot add a disk to resource '%s' on node '%s' at this time.", d.Name, r.Node).
		Because("the last diskful replica of volume %d, on node '%s', is being deleted, "+
			"so a new replica would have no sync source", vd.Number, deletingNode).
		Fix("To keep the data, cancel the deletion with 'resource create %s %s'. Otherwise, "+
			"repeat the command after that replica has been deleted ('explain resource %s' shows what it is waiting "+
			"for); the volume then starts empty.", deletingNode, d.Name, d.Name).
		Ref("RscDfn", d.Name).Ref("Node", deletingNode)
}

// isInitialSyncForced reports whether replicas do a full initial sync regardless of their storage.
func isInitialSyncForced(w *model.World, d *model.Definition) bool {
	if prop.IsTrue(d.Props[keyForceInitialSyncPermanent]) {
		return true
	}
	v, _ := w.Prop(d, keyForceInitialSync)
	return prop.IsTrue(v)
}

// PrepareVolumeDefinition assigns the minor number of a new volume definition and, if replicas already exist,
// chooses the winner.
func PrepareVolumeDefinition(w *model.World, d *model.Definition, vd *model.VolumeDefinition, minor *int) error {
	var err error
	if vd.Minor, err = ChooseMinor(w, d, minor); err != nil {
		return err
	}
	winner := ""
	for r := range w.Resources.Under(d.Name) {
		// A replica may have DRBD even if the definition's own stack does not.
		if r.DRBD != nil && vd.Minor < 0 {
			if vd.Minor, err = freeMinor(w); err != nil {
				return err
			}
		}
		active := r.Deleting == nil && !r.Inactive
		if r.DRBD == nil || !active || !hasDisk(r) {
			continue
		}
		st, ok := w.ResourceStatus.Get(d.Name, r.Node)
		inUse := ok && st.InUse != nil && *st.InUse
		if winner == "" || inUse {
			winner = r.Node
		}
		if inUse {
			break
		}
	}
	if winner != "" && vd.Props[KeyWinner] == "" {
		vd.Props = withProp(vd.Props, KeyWinner, winner)
	}
	return nil
}

// addMetaPart adds the device for external metadata, if a property requests it.
func addMetaPart(
	w *model.World, d *model.Definition, vd model.VolumeDefinition, r *model.Resource, v *model.Volume,
) error {
	pool := metaPool(w, d, vd, r)
	if pool == "" || pool == metaIsInternal {
		return nil
	}
	p, ok := w.Pools.Get(r.Node, pool)
	if ok && p.Diskless() {
		return apierror.New(v1.FailInvalidStoragePoolName, "Storage pool '%s' on node '%s' cannot hold DRBD metadata.",
			p.Name, r.Node).
			Because("property '%s' selects it, but it is of kind %s", keyMetaPool, p.Kind).
			Fix("Set the property to a pool with storage, or to '%s'.", metaIsInternal).
			Ref("Node", r.Node).Ref("StorPoolDfn", p.Name).Ref("RscDfn", d.Name)
	}
	if !ok {
		return apierror.New(v1.FailNotFoundStoragePool,
			"Storage pool '%s' for DRBD metadata does not exist on node '%s'.", pool, r.Node).
			Because("property '%s' selects it", keyMetaPool).
			Fix("Create the storage pool on the node, or set the property to '%s'.", metaIsInternal).
			Ref("Node", r.Node).Ref("StorPoolDfn", pool).Ref("RscDfn", d.Name)
	}
	if HasMetaPart(v.Parts) {
		return nil // added by an earlier request for this disk
	}
	v.Parts = append(slices.Clone(v.Parts), model.VolumePart{Suffix: capability.DRBDMetaSuffix, Pool: p.Name})
	return nil
}

func metaPool(w *model.World, d *model.Definition, vd model.VolumeDefinition, r *model.Resource) string {
	scope := w.ExtendScopeToReplica(w.VolumeScope(d, &vd), r.Node, r.Props)
	v, _ := prop.Get(keyMetaPool, scope.MetaPoolPrecedence()...)
	return v
}
