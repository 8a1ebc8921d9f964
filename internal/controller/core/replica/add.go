package replica

import (
	"cmp"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/core/layersetup"
	"github.com/holdfast-storage/holdfast/internal/controller/core/mixing"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// Spec describes a replica to be created.
type Spec struct {
	Definition string
	Node       string
	// Pool is the storage pool. If it is empty, the pool is taken from the properties, then from
	// FallbackPool, and finally the default pool is used.
	Pool, FallbackPool string

	Diskless model.DisklessKind
	Stack    []v1.LayerType
	Props    map[string]string
	Inactive bool
	// ServiceProvidesLayers is set if a storage service implements the layers, so the node does not have to
	// support them.
	ServiceProvidesLayers bool
	// EBSInitiator makes the replica attach the volumes of the EBS target instead of creating volumes.
	EBSInitiator bool
	// DRBD holds the requested settings of the DRBD layer.
	DRBD drbdalloc.Request
	// Restored holds the volumes that are restored from snapshots, with their pools and keys, by volume
	// number.
	Restored map[int]model.Volume
}

// Add creates a replica and returns the API responses. It is not an error if the replica already exists. If
// the replica is being deleted, the deletion is canceled.
func Add(tx *model.Tx, in Spec) ([]v1.ApiCallRc, error) {
	d, ok := tx.Definitions.Get(in.Definition)
	if !ok {
		return nil, apicall.NotFound(v1.FailNotFoundResourceDefinition, describe.DefinitionName(in.Definition),
			"RscDfn", in.Definition)
	}
	n, ok := tx.Nodes.Get(in.Node)
	if !ok {
		return nil, apicall.NotFound(v1.FailNotFoundNode, describe.NodeName(in.Node), "Node", in.Node)
	}
	if err := cmp.Or(checkNode(n, d), checkNotOnlySnapshots(tx.World, d)); err != nil {
		return nil, err
	}
	if existing, ok := tx.Resources.Get(d.Name, n.Name); ok {
		return addExisting(tx, d, n, existing)
	}
	if err := CheckLayers(tx.World, n.Name, layersetup.LocalLayers(in.Stack, in.Diskless)); err != nil &&
		!in.ServiceProvidesLayers {
		return nil, err
	}
	if err := checkHostName(tx.World, n, in.Stack); err != nil {
		return nil, err
	}
	r := &model.Resource{Definition: d.Name, Node: n.Name, UUID: tx.NewUUID(), Props: in.Props, Stack: in.Stack,
		Diskless: in.Diskless, Inactive: in.Inactive, EBSInitiator: in.EBSInitiator}
	for _, vd := range d.Volumes {
		if vd.Deleting != nil {
			continue
		}
		volume, volumeSpec := in.Restored[vd.Number], in
		volumeSpec.Pool = cmp.Or(volume.Pool, in.Pool)
		pool, err := choosePool(tx.World, d, vd, n, volumeSpec)
		if err != nil {
			return nil, err
		}
		volume.Number, volume.UUID, volume.Pool = vd.Number, tx.NewUUID(), pool.Name
		r.Volumes = append(r.Volumes, volume)
	}
	if in.Diskless == model.Diskful && !r.IsCopying() {
		if err := checkNotCopying(tx.World, d, n.Name); err != nil {
			return nil, err
		}
	}
	d, err := prepareReplica(tx, d, r, in.DRBD)
	if err != nil {
		return nil, err
	}
	if d.Stack == nil {
		next := *d
		next.Stack = in.Stack
		tx.PutDefinition(&next)
	}
	r.WantedSnapshots = inheritedSnapshots(tx.World, d, r)
	tx.PutResource(r)
	warnUnreplicated(tx, r)
	out := []v1.ApiCallRc{
		apicall.Created(describe.ResourceName(d.Name, n.Name), r.UUID, "RscDfn", d.Name, "Node", n.Name),
	}
	out = append(out, layersetup.Warnings(r)...)
	if len(d.Volumes) == 0 {
		out = append(out, v1.ApiCallRc{
			RetCode:    v1.WarnNotFound,
			Message:    "Resource definition '" + d.Name + "' has no volume definitions yet.",
			Correction: "Create one with 'volume-definition create'.",
		})
	}
	return out, nil
}

// checkNotCopying rejects an empty disk while a resource is receiving a block copy. If the copy then failed, the
// empty disk would pass for its result.
func checkNotCopying(w *model.World, d *model.Definition, node string) error {
	for r := range w.Resources.Under(d.Name) {
		if r.IsCopying() {
			return apierror.New(v1.FailInUse, "Cannot add a disk to resource '%s' on node '%s' yet.", d.Name, node).
				Because("its data is still being copied").
				Fix("Repeat the command when 'operation list --resources %s' shows that the copy has ended.", d.Name).
				Ref("RscDfn", d.Name).Ref("Node", node)
		}
	}
	return nil
}

func checkNode(n *model.Node, d *model.Definition) error {
	switch {
	case d.Deleting != nil:
		return apierror.New(v1.FailInUse, "Resource definition '%s' is being deleted.", d.Name).
			Because("its deletion has started and cannot be canceled").
			Fix("Use another resource definition.").Ref("RscDfn", d.Name)
	case !n.Type.HasSatellite():
		return apierror.New(v1.FailInvalidNodeType, "Node '%s' has no satellite and cannot host resources.", n.Name).
			Because("its type is %s", n.Type).Fix("Choose a satellite or combined node.").Ref("Node", n.Name)
	case n.Evacuating:
		return apierror.New(v1.FailEvacuating, "Node '%s' is being evacuated and does not accept new resources.",
			n.Name).
			Because("it was marked with 'node evacuate'").
			Fix("Choose another node, or run 'node restore %s'.", n.Name).Ref("Node", n.Name)
	case n.Evicted:
		return apierror.New(v1.FailInUse, "Node '%s' does not accept new resources.", n.Name).
			Because("it is evicted").Fix("Choose another node, or run 'node restore %s'.", n.Name).Ref("Node", n.Name)
	case n.Deleting != nil:
		return nodeDeletingError(n)
	}
	return nil
}

func nodeDeletingError(n *model.Node) error {
	return apierror.New(v1.FailInUse, "Node '%s' does not accept new resources.", n.Name).
		Because("it is being deleted, and the deletion cannot be canceled").
		Fix("Choose another node, or create this node again after it has been deleted.").Ref("Node", n.Name)
}

func addExisting(tx *model.Tx, d *model.Definition, n *model.Node, existing *model.Resource) ([]v1.ApiCallRc, error) {
	description := describe.ResourceName(existing.Definition, existing.Node)
	refs := map[string]string{"RscDfn": existing.Definition, "Node": existing.Node, "UUID": existing.UUID}
	if existing.Deleting == nil {
		return []v1.ApiCallRc{{
			RetCode: v1.InfoResourceAlreadyExists,
			Message: "The " + description + " already exists.",
			Details: "Its settings were not changed.",
			ObjRefs: refs,
		}}, nil
	}
	next, err := withDeletionCanceled(tx, d, n, existing)
	if err != nil {
		return nil, err
	}
	tx.PutResource(next)
	return []v1.ApiCallRc{{
		RetCode: v1.Created,
		Message: "The deletion of " + description + " was canceled.",
		ObjRefs: refs,
	}}, nil
}

// CancelDeletion returns a copy of the replica with its deletion canceled. The caller must store it. On a
// node that is being deleted, this is allowed only for the last diskful replica, so that its data can be
// moved to another node.
func CancelDeletion(tx *model.Tx, d *model.Definition, old *model.Resource) (*model.Resource, error) {
	n, ok := tx.Nodes.Get(old.Node)
	if !ok {
		return nil, apicall.NotFound(v1.FailNotFoundNode, describe.NodeName(old.Node), "Node", old.Node)
	}
	if n.Deleting != nil && !isLastDiskful(tx.World, old) {
		return nil, nodeDeletingError(n)
	}
	return withDeletionCanceled(tx, d, n, old)
}

// isLastDiskful reports whether r is diskful and no other replica has an active disk.
func isLastDiskful(w *model.World, r *model.Resource) bool {
	for o := range w.Resources.Under(r.Definition) {
		if model.Key(o.Node) != model.Key(r.Node) && HasActiveDisk(o) {
			return false
		}
	}
	return r.Diskless == model.Diskful
}

// IsAbandonedCopy reports whether r is being deleted although its block copy is incomplete. It has never had DRBD
// metadata, and the other replicas start without waiting for its removal.
func IsAbandonedCopy(r *model.Resource) bool {
	return r.Deleting != nil && slices.ContainsFunc(r.Volumes, model.Volume.IsCopying)
}

// whyDeletionIsFinal returns the reason why the deletion of r cannot be canceled, or "".
func whyDeletionIsFinal(r *model.Resource) string {
	switch {
	case IsAbandonedCopy(r):
		// The operation that drives the copy may have ended, and deleted its source.
		return "it was deleted before its data had been copied, and the copy cannot be resumed"
	case r.DRBD == nil && slices.Contains(r.Stack, v1.LayerTypeDrbd):
		return "it is left over from before a rollback, and cannot join the new replicas"
	}
	return ""
}

func withDeletionCanceled(
	tx *model.Tx, d *model.Definition, n *model.Node, old *model.Resource,
) (*model.Resource, error) {
	if cause := whyDeletionIsFinal(old); cause != "" {
		return nil, apierror.New(v1.FailInUse, "Resource '%s' on node '%s' is still being deleted.", d.Name, n.Name).
			Because("%s", cause).
			Fix("Bring the node online so that the deletion completes, then create the replica again.").
			Ref("RscDfn", d.Name).Ref("Node", n.Name)
	}
	next := *old
	next.Deleting, next.Surplus, next.Trash = nil, false, ""
	// The satellite may already have destroyed the volumes, so allow it to create them again.
	next.Volumes = slices.Clone(old.Volumes)
	in := Spec{Diskless: old.Diskless, Props: old.Props}
	for i, v := range next.Volumes {
		next.Volumes[i].Created = false
		if vd, ok := d.Volume(v.Number); ok {
			next.Volumes[i].Start = drbdalloc.RecreateStartMode(vd, v)
		}
		in.Pool = v.Pool
	}
	if err := mixing.CheckAll(tx.World, d, &next); err != nil {
		return nil, err
	}
	// Add the volumes that were defined while the replica was being deleted.
	for _, vd := range d.Volumes {
		if _, has := old.Volume(vd.Number); has || vd.Deleting != nil {
			continue
		}
		pool, err := choosePool(tx.World, d, vd, n, in)
		if err != nil {
			return nil, err
		}
		next.Volumes = append(next.Volumes, model.Volume{Number: vd.Number, UUID: tx.NewUUID(), Pool: pool.Name})
		if d, err = CompleteVolume(tx, d, &next, vd.Number); err != nil {
			return nil, err
		}
	}
	slices.SortFunc(next.Volumes, func(a, b model.Volume) int { return a.Number - b.Number })
	return &next, nil
}

// CheckAdoptedStack applies the rules for the layer stack of a new replica to a replica that LINSTOR created.
func CheckAdoptedStack(w *model.World, d *model.Definition, r *model.Resource) error {
	return layersetup.CheckStack(w, d, r)
}

// CheckLayers checks that a node's satellite supports all layers of a stack. It succeeds if the node has not
// reported its capabilities.
func CheckLayers(w *model.World, node string, stack []v1.LayerType) error {
	st, ok := w.NodeStatus.Get(node)
	if !ok || st.Host == nil {
		return nil
	}
	for _, l := range stack {
		if model.HasLayer(st.Host.Layers, l) {
			continue
		}
		reason := strings.Join(st.Host.UnsupportedLayers[string(l)], "; ")
		if reason == "" {
			reason = "the satellite does not recognize the layer"
		}
		return apierror.New(v1.FailSatelliteDoesNotSupportLayer, "Node '%s' does not support layer %s.", node, l).
			Because("%s", reason).
			Fix("Install the missing software and reconnect the node, or choose another layer list, "+
				"such as --layer-list storage.").
			Ref("Node", node)
	}
	return nil
}

// disklessPool returns the first diskless pool of the resource group that the node has, or else the default.
func disklessPool(w *model.World, d *model.Definition, n *model.Node) string {
	if g, ok := w.Groups.Get(d.Group); ok {
		for _, name := range g.Filter.StoragePoolDisklessList {
			if p, ok := w.Pools.Get(n.Name, name); ok && p.Diskless() {
				return name
			}
		}
	}
	return model.DefaultDisklessPool
}

func choosePool(
	w *model.World, d *model.Definition, vd model.VolumeDefinition, n *model.Node, in Spec,
) (*model.Pool, error) {
	name := in.Pool
	if in.Diskless != model.Diskful {
		if name == "" {
			name = disklessPool(w, d, n)
		}
	} else if name == "" {
		name = poolProperty(w, d, vd, n, in)
	}
	p, ok := w.Pools.Get(n.Name, name)
	if !ok {
		f := apicall.NotFound(v1.FailNotFoundStoragePool, describe.PoolName(n.Name, name), "Node", n.Name,
			"StorPoolDfn", name)
		if name == model.DefaultPool {
			f.Code = v1.FailNotFoundDefaultStoragePool
			f.Because("no storage pool was specified, and node '%s' has no suitable pool", n.Name).
				Fix("Create a pool with 'storage-pool create', or choose another node. "+
					"'storage-pool list -n %s' lists the existing pools.", n.Name)
		}
		return nil, f
	}
	if p.Diskless() != (in.Diskless != model.Diskful) {
		return nil, apierror.New(v1.FailInvalidStoragePoolName,
			"Storage pool '%s' on node '%s' cannot be used for this replica.", p.Name, n.Name).
			Because("it is of kind %s", p.Kind).
			Fix("Choose a pool with storage for a diskful replica, or a DISKLESS pool for a diskless replica.")
	}
	return p, nil
}

// poolProperty returns the pool name from the properties. The most specific object that sets a pool takes
// precedence.
func poolProperty(w *model.World, d *model.Definition, vd model.VolumeDefinition, n *model.Node, in Spec) string {
	for _, l := range w.ExtendScopeToReplica(w.VolumeScope(d, &vd), n.Name, in.Props).PoolPrecedence() {
		if l.Props[model.KeyPool] != "" {
			return l.Props[model.KeyPool]
		}
	}
	return cmp.Or(in.FallbackPool, model.DefaultPool)
}

// Stack returns the effective layer stack. In order of precedence, it comes from the request, the definition,
// the group or the default. See also StackForDisk.
func Stack(w *model.World, d *model.Definition, requested []v1.LayerType) []v1.LayerType {
	switch {
	case len(requested) > 0:
		return requested
	case len(d.Stack) > 0:
		return keepEncryption(w, d, d.Stack)
	}
	if g, ok := w.Groups.Get(d.Group); ok && len(g.Filter.LayerStack) > 0 {
		var out []v1.LayerType
		for _, l := range g.Filter.LayerStack {
			out = append(out, v1.LayerType(strings.ToUpper(l)))
		}
		return out
	}
	return name.ChooseStack(nil, nil, nil, slices.ContainsFunc(d.Volumes, func(v model.VolumeDefinition) bool {
		return v.Encrypted
	}))
}

// StackForDisk returns the layers of a disk that replaces the disk on a node, if that node has one.
func StackForDisk(w *model.World, d *model.Definition, replacedNode string) []v1.LayerType {
	if r, ok := w.Resources.Get(d.Name, replacedNode); ok && r.Diskless == model.Diskful {
		return r.Stack
	}
	return Stack(w, d, nil)
}

// keepEncryption replaces default layers that would replicate an encrypted disk to an unencrypted disk.
func keepEncryption(w *model.World, d *model.Definition, stack []v1.LayerType) []v1.LayerType {
	if !hasDRBD(stack) || model.HasLayer(stack, v1.LayerTypeLuks) {
		return stack
	}
	for r := range w.Resources.Under(d.Name) {
		if NeedsMetadata(r) && model.HasLayer(r.Stack, v1.LayerTypeLuks) {
			return r.Stack
		}
	}
	return stack
}

// PoolFor returns the pool in which a volume of a new replica would be created.
func PoolFor(w *model.World, d *model.Definition, vd model.VolumeDefinition, in Spec) (*model.Pool, error) {
	n, ok := w.Nodes.Get(in.Node)
	if !ok {
		return nil, apicall.NotFound(v1.FailNotFoundNode, describe.NodeName(in.Node), "Node", in.Node)
	}
	return choosePool(w, d, vd, n, in)
}
