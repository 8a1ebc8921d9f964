package replica

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Disk describes a disk to be added to a replica.
type Disk struct {
	// Pool and FallbackPool select the storage pool as in Spec.
	Pool, FallbackPool string
	// Stack is the new layer stack. If it is nil, the replica keeps its stack, unless that omits encryption.
	Stack []v1.LayerType
	// By identifies the requester and is stored in the DiskfulBy property.
	By string
	// MigrateFrom is the node whose replica is deleted once the new disk is UpToDate.
	MigrateFrom string
}

// StackOn returns the layers that r has with the disk.
func (k Disk) StackOn(w *model.World, d *model.Definition, r *model.Resource) []v1.LayerType {
	switch {
	case k.Stack != nil:
		return k.Stack
	case r.Toggle != model.ToggleNone:
		return r.Stack // its storage may exist
	}
	return keepEncryption(w, d, r.Stack)
}

// StartAddDisk requests a disk for a diskless replica. The peers learn about the disk first, and the rules
// drive the remaining steps. Calling it again while the disk is being added updates only the settings that
// can still be changed.
func StartAddDisk(tx *model.Tx, d *model.Definition, r *model.Resource, disk Disk) (*model.Resource, error) {
	if err := CheckSameLayers(r, disk.Stack); err != nil {
		return nil, err
	}
	if r.Toggle == model.ToggleRemoveRequested {
		return abortRemove(tx, r, disk), nil
	}
	if r.Toggle == model.ToggleAdding {
		return repeatAdd(tx, r, disk)
	}
	stack := disk.StackOn(tx.World, d, r)
	if err := checkStack(tx.World, d, r, stack); err != nil {
		return nil, err
	}
	if err := checkNotCopying(tx.World, d, r.Node); err != nil {
		return nil, err
	}
	if err := CheckPeerSlots(tx.World, d, r.Node); err != nil {
		return nil, err
	}
	next := cloneWithVolumes(r)
	next.Stack, next.Toggle, next.ToggleTo = stack, model.ToggleAddRequested, model.Diskful
	next.Diskless = model.DRBDDiskless
	next.MayHaveFormerDisk = r.MayHaveFormerDisk || (r.Toggle == model.ToggleRemoving && membership.IsDiskVisible(r))
	next.Props = WithProp(next.Props, KeyDiskfulBy, disk.By)
	next.Props = WithProp(next.Props, KeyMigrateFrom, disk.MigrateFrom)
	if disk.Pool != "" {
		next.Props[KeyPool] = disk.Pool
	}
	if next.DRBD != nil && next.DRBD.Client {
		voter := *next.DRBD
		voter.Client = false
		next.DRBD = &voter
	}
	for i, v := range next.Volumes {
		vd, ok := d.Volume(v.Number)
		if !ok || vd.Deleting != nil {
			continue
		}
		p, err := PoolFor(tx.World, d, vd, Spec{
			Node:         r.Node,
			Pool:         disk.Pool,
			FallbackPool: disk.FallbackPool,
			Props:        next.Props,
		})
		if err != nil {
			return nil, err
		}
		if model.Key(v.Pool) != model.Key(p.Name) {
			if err := checkPoolChange(r, v.Pool, p.Name); err != nil {
				return nil, err
			}
		}
		next.Volumes[i].Pool, next.Volumes[i].Created, next.Volumes[i].TakeOver = p.Name, false, false
		if d, err = CompleteVolume(tx, d, next, v.Number); err != nil {
			return nil, err
		}
	}
	next.WantedSnapshots = inheritedSnapshots(tx.World, d, next)
	tx.PutResource(next)
	return next, nil
}

// checkPoolChange rejects a different pool if storage may still exist in the previous pool, because nothing
// would ever remove that storage. This applies even before the peers know about the disk, since the replica
// may originally have been created as diskful.
func checkPoolChange(r *model.Resource, pool, requested string) error {
	switch r.Toggle {
	case model.ToggleRemoving:
		return diskRemovingError(r, pool)
	case model.ToggleAddRequested:
		return diskCreatingError(r, pool, requested)
	}
	return nil
}

func diskRemovingError(r *model.Resource, pool string) error {
	return apierror.New(v1.FailInUse, "The disk of resource '%s' on node '%s' is still being removed.",
		r.Definition, r.Node).
		Because("its storage in pool '%s' has not been deleted yet, and a disk in a different pool was requested",
			pool).
		Fix("Specify pool '%s', or repeat the command after the removal has completed.", pool).
		Ref("RscDfn", r.Definition).Ref("Node", r.Node)
}

// abortRemove cancels a disk removal that has not changed anything yet.
func abortRemove(tx *model.Tx, r *model.Resource, disk Disk) *model.Resource {
	next := *r
	next.Toggle, next.ToggleTo = model.ToggleNone, model.Diskful
	if disk.By != "" && next.Props[KeyDiskfulBy] == "" {
		next.Props = WithProp(next.Props, KeyDiskfulBy, disk.By)
	}
	tx.PutResource(&next)
	return &next
}

// repeatAdd handles a repeated request for a disk whose storage may already exist.
func repeatAdd(tx *model.Tx, r *model.Resource, disk Disk) (*model.Resource, error) {
	for _, v := range r.Volumes {
		if disk.Pool != "" && model.Key(disk.Pool) != model.Key(v.Pool) {
			return nil, diskCreatingError(r, v.Pool, disk.Pool)
		}
	}
	return SetProp(tx, r, KeyMigrateFrom, disk.MigrateFrom), nil
}

func diskCreatingError(r *model.Resource, pool, requested string) error {
	return apierror.New(v1.FailInUse, "The disk of resource '%s' on node '%s' is being created in pool '%s'.",
		r.Definition, r.Node, pool).
		Because("its storage may already exist there, and pool '%s' was requested", requested).
		Fix("Remove the disk first ('resource toggle-disk --diskless'), or specify pool '%s'.", pool).
		Ref("RscDfn", r.Definition).Ref("Node", r.Node)
}

func checkStack(w *model.World, d *model.Definition, r *model.Resource, stack []v1.LayerType) error {
	if len(stack) == 0 || stack[0] != v1.LayerTypeDrbd {
		return apierror.New(v1.FailInvalidLayerStack, "Resource '%s' on node '%s' cannot use this layer list.",
			d.Name, r.Node).
			Because("field 'layer_list': DRBD must be the first layer, as on the other nodes").
			Fix("Start the list with DRBD, or omit the list.").Ref("RscDfn", d.Name).Ref("Node", r.Node)
	}
	return CheckLayers(w, r.Node, stack)
}

// CheckSameLayers rejects other layers for a replica whose disk exists or may exist.
func CheckSameLayers(res *model.Resource, stack []v1.LayerType) error {
	hasNoDisk := res.Diskless != model.Diskful && res.Toggle == model.ToggleNone
	if hasNoDisk || len(stack) == 0 || slices.Equal(stack, res.Stack) {
		return nil
	}
	return apierror.New(v1.FailInvalidLayerStack, "The disk of resource '%s' on node '%s' has other layers.",
		res.Definition, res.Node).Because("it has %v, but the request specifies %v", res.Stack, stack).
		Fix("Omit the layer list. To change the layers, remove the disk ('resource toggle-disk %s %s --diskless'), "+
			"and repeat the command when the replica is diskless.", res.Node, res.Definition).
		Ref("RscDfn", res.Definition).Ref("Node", res.Node)
}

// StartRemoveDisk requests that a replica become diskless. It rejects the request only if no other online
// node has a disk. The rule that performs the removal protects the last UpToDate replica.
func StartRemoveDisk(tx *model.Tx, r *model.Resource, to model.DisklessKind) (*model.Resource, error) {
	next := cloneWithVolumes(r)
	// This cancels any migration to this replica, so the source counts as a remaining replica again.
	next.Props = WithProp(next.Props, KeyMigrateFrom, "")
	switch r.Toggle {
	case model.ToggleRemoveRequested, model.ToggleRemoving:
		next.ToggleTo = to
	case model.ToggleAddRequested, model.ToggleAdding:
		// Even if nothing has been created yet, an earlier removal that was canceled halfway may have left
		// storage behind.
		next.Toggle, next.ToggleTo = model.ToggleRemoving, to
		next.DiskRemovalCount++
	default:
		if len(otherDiskfulNodes(tx.World, r)) == 0 {
			return nil, apierror.New(v1.FailInsufficientReplicaCount,
				"Cannot remove the disk of resource '%s' on node '%s'.", r.Definition, r.Node).
				Because("no other online node has a diskful replica, so the data would be lost").
				Fix("Create another diskful replica first, or bring the other nodes back online.").
				Ref("RscDfn", r.Definition).Ref("Node", r.Node)
		}
		next.Toggle, next.ToggleTo = model.ToggleRemoveRequested, to
	}
	tx.PutResource(next)
	return next, nil
}

// otherDiskfulNodes returns the other online nodes that have an active disk of the resource.
func otherDiskfulNodes(w *model.World, r *model.Resource) []string {
	var out []string
	for _, o := range Replicas(w, r.Definition) {
		if model.Key(o.Node) != model.Key(r.Node) && HasActiveDisk(o) && w.Online(o.Node) {
			out = append(out, o.Node)
		}
	}
	return out
}

// FinishRemoveDisk makes a replica diskless after its storage has been deleted.
func FinishRemoveDisk(tx *model.Tx, r *model.Resource) {
	next := cloneWithVolumes(r)
	MakeDiskless(next, r.ToggleTo)
	tx.PutResource(next)
}

// MakeDiskless turns r, which must be the caller's private copy, into a diskless replica of the given kind.
func MakeDiskless(r *model.Resource, to model.DisklessKind) {
	if to == model.Diskful {
		to = model.DRBDDiskless
	}
	r.Toggle, r.ToggleTo = model.ToggleNone, model.Diskful // the zero values: no toggle is in progress
	r.Diskless, r.MayHaveFormerDisk = to, false
	for _, key := range []string{KeyPool, KeyDiskfulBy, KeyMigrateFrom, KeySkipDisk} {
		r.Props = WithProp(r.Props, key, "")
	}
	for i := range r.Volumes {
		r.Volumes[i].Pool, r.Volumes[i].Created, r.Volumes[i].TakeOver = model.DefaultDisklessPool, false, false
		r.Volumes[i].Start, r.Volumes[i].Day0Bitmap, r.Volumes[i].Parts = "", false, nil
	}
}

// CheckPeerSlots rejects an additional disk if the metadata of the other replicas has no peer slot for it.
func CheckPeerSlots(w *model.World, d *model.Definition, node string) error {
	disks := 1
	var outOfSlots []string
	rs := Replicas(w, d.Name)
	for _, r := range rs {
		diskful := HasActiveDisk(r) || IsAddingDisk(r)
		if model.Key(r.Node) != model.Key(node) && r.Deleting == nil && diskful {
			disks++
		}
	}
	for _, r := range rs {
		tooFewSlots := r.DRBD != nil && r.DRBD.PeerSlots > 0 && r.DRBD.PeerSlots < disks-1
		if model.Key(r.Node) != model.Key(node) && HasActiveDisk(r) && tooFewSlots {
			outOfSlots = append(outOfSlots, r.Node)
		}
	}
	if len(outOfSlots) == 0 {
		return nil
	}
	slices.Sort(outOfSlots)
	return apierror.New(v1.FailInsufficientPeerSlots, "Resource '%s' cannot have %d diskful replicas.", d.Name, disks).
		Because("the DRBD metadata on node '%s' was created with too few peer slots", outOfSlots[0]).
		Fix("Increase the peer slots of the resource definition and recreate that replica, "+
			"or remove another replica first.").
		Ref("RscDfn", d.Name).Ref("Node", outOfSlots[0])
}

// IsPeerRemovingDisk reports whether another replica of the resource is currently removing its disk. Inactive
// replicas do not count, because they resume the removal only when they are reactivated.
func IsPeerRemovingDisk(w *model.World, r *model.Resource) bool {
	for _, o := range Replicas(w, r.Definition) {
		active := o.Deleting == nil && !o.Inactive
		if o.Toggle == model.ToggleRemoving && active && model.Key(o.Node) != model.Key(r.Node) {
			return w.Online(o.Node)
		}
	}
	return false
}
