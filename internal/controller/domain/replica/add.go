package replica

import (
	"cmp"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/layersetup"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/mixing"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// New is what a replica is made from.
type New struct {
	Definition string
	Node       string
	// Pool is the storage pool; empty means the pool that the properties name. Where they name none it is
	// Otherwise, and without that the default pool.
	Pool, Otherwise string

	Diskless model.Disklessness
	Stack    []v1.LayerType
	Props    map[string]string
	Inactive bool
	// AtService tells that a storage service does the work of the layers, which the node then need not have.
	AtService bool
	// EBSInitiator attaches the volumes of the EBS target instead of making volumes.
	EBSInitiator bool
	// DRBD is what is wanted of the DRBD layer.
	DRBD drbdalloc.Request
	// From has by number the volumes that are made from snapshots, with pool and keys.
	From map[int]model.Volume
}

// Add places a replica and answers what was done. A replica that is already there is no error; a
// replica that is being deleted is taken back.
func Add(tx *model.Tx, in New) ([]v1.ApiCallRc, error) {
	d, ok := tx.Definitions.Get(in.Definition)
	if !ok {
		return nil, apicall.NotFound(v1.FailNotFoundResourceDefinition, describe.DefinitionName(in.Definition), "RscDfn", in.Definition)
	}
	n, ok := tx.Nodes.Get(in.Node)
	if !ok {
		return nil, apicall.NotFound(v1.FailNotFoundNode, describe.NodeName(in.Node), "Node", in.Node)
	}
	if err := checkNode(n, d); err != nil {
		return nil, err
	}
	if old, ok := tx.Resources.Get(d.Name, n.Name); ok {
		return existing(tx, d, n, old)
	}
	if err := CheckLayers(tx.World, n.Name, layersetup.Local(in.Stack, in.Diskless)); err != nil && !in.AtService {
		return nil, err
	}
	r := &model.Resource{Definition: d.Name, Node: n.Name, UUID: tx.NewUUID(), Props: in.Props, Stack: in.Stack,
		Diskless: in.Diskless, Inactive: in.Inactive, EBSInitiator: in.EBSInitiator}
	for _, vd := range d.Volumes {
		if vd.Deleting != nil {
			continue
		}
		own, at := in.From[vd.Number], in
		at.Pool = cmp.Or(own.Pool, in.Pool)
		pool, err := choosePool(tx.World, d, vd, n, at)
		if err != nil {
			return nil, err
		}
		own.Number, own.UUID, own.Pool = vd.Number, tx.NewUUID(), pool.Name
		r.Volumes = append(r.Volumes, own)
	}
	d, err := complete(tx, d, r, in.DRBD)
	if err != nil {
		return nil, err
	}
	if d.Stack == nil {
		next := *d
		next.Stack = in.Stack
		tx.PutDefinition(&next)
	}
	tx.PutResource(r)
	warnUnreplicated(tx, r)
	out := []v1.ApiCallRc{apicall.Created(describe.ResourceName(d.Name, n.Name), r.UUID, "RscDfn", d.Name, "Node", n.Name)}
	out = append(out, layersetup.Warnings(r)...)
	if len(d.Volumes) == 0 {
		out = append(out, v1.ApiCallRc{RetCode: v1.WarnNotFound, Message: "Resource definition '" + d.Name + "' has no volume definitions yet.",
			Correction: "Create one with 'volume-definition create'."})
	}
	return out, nil
}

func checkNode(n *model.Node, d *model.Definition) error {
	switch {
	case d.Deleting != nil:
		return apierror.New(v1.FailInUse, "Resource definition '%s' is being deleted.", d.Name).
			Because("its deletion has begun and is not taken back").Fix("Use another one.").Ref("RscDfn", d.Name)
	case !n.Type.HasSatellite():
		return apierror.New(v1.FailInvalidNodeType, "Node '%s' has no satellite and can hold no resource.", n.Name).
			Because("its type is %s", n.Type).Fix("Choose a satellite or combined node.").Ref("Node", n.Name)
	case n.Evacuating:
		return apierror.New(v1.FailEvacuating, "Node '%s' is being evacuated and takes no new resource.", n.Name).
			Because("it was marked with 'node evacuate'").
			Fix("Choose another node, or 'node restore %s'.", n.Name).Ref("Node", n.Name)
	case n.Evicted:
		return apierror.New(v1.FailInUse, "Node '%s' takes no new resource.", n.Name).
			Because("it is evicted").Fix("Choose another node, or 'node restore %s'.", n.Name).Ref("Node", n.Name)
	case n.Deleting != nil:
		return beingDeleted(n)
	}
	return nil
}

func beingDeleted(n *model.Node) error {
	return apierror.New(v1.FailInUse, "Node '%s' takes no new resource.", n.Name).
		Because("it is being deleted, which is not taken back").
		Fix("Choose another node, or create this node anew once it is gone.").Ref("Node", n.Name)
}

func existing(tx *model.Tx, d *model.Definition, n *model.Node, old *model.Resource) ([]v1.ApiCallRc, error) {
	inline := describe.ResourceName(old.Definition, old.Node)
	refs := map[string]string{"RscDfn": old.Definition, "Node": old.Node, "UUID": old.UUID}
	if old.Deleting == nil {
		return []v1.ApiCallRc{{RetCode: v1.InfoResourceAlreadyExists, Message: "The " + inline + " already exists.", ObjRefs: refs}}, nil
	}
	next, err := takenBack(tx, d, n, old)
	if err != nil {
		return nil, err
	}
	tx.PutResource(next)
	return []v1.ApiCallRc{{RetCode: v1.Created, Message: "The deletion of " + inline + " was taken back.", ObjRefs: refs}}, nil
}

// TakeBack is a replica as it is when its deletion is taken back; storing it is up to the
// caller. On a node that is being deleted only the last copy is taken back, so that its data can
// move to another node.
func TakeBack(tx *model.Tx, d *model.Definition, old *model.Resource) (*model.Resource, error) {
	n, ok := tx.Nodes.Get(old.Node)
	if !ok {
		return nil, apicall.NotFound(v1.FailNotFoundNode, describe.NodeName(old.Node), "Node", old.Node)
	}
	if n.Deleting != nil && !lastCopy(tx.World, old) {
		return nil, beingDeleted(n)
	}
	return takenBack(tx, d, n, old)
}

// lastCopy tells whether a replica has a disk, and no other replica has a disk that is meant to stay.
func lastCopy(w *model.World, r *model.Resource) bool {
	for o := range w.Resources.Under(r.Definition) {
		if model.Key(o.Node) != model.Key(r.Node) && HasDisk(o) {
			return false
		}
	}
	return r.Diskless == model.Diskful
}

func takenBack(tx *model.Tx, d *model.Definition, n *model.Node, old *model.Resource) (*model.Resource, error) {
	next := *old
	next.Deleting = nil
	// The satellite may have destroyed volumes already; they may be made again.
	next.Volumes = slices.Clone(old.Volumes)
	in := New{Diskless: old.Diskless, Props: old.Props}
	for i, v := range next.Volumes {
		next.Volumes[i].Created = false
		if vd, ok := d.Volume(v.Number); ok {
			next.Volumes[i].Start = drbdalloc.Again(vd, v)
		}
		in.Pool = v.Pool
	}
	if err := mixing.CheckAll(tx.World, d, &next); err != nil {
		return nil, err
	}
	// It has no part of volumes that were defined while it was going.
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

// CheckLayers checks that a node's satellite can drive a stack, as far as it is known.
func CheckLayers(w *model.World, node string, stack []v1.LayerType) error {
	st, ok := w.NodeStatus.Get(node)
	if !ok || st.Host == nil {
		return nil
	}
	for _, l := range stack {
		if model.HasLayer(st.Host.Layers, l) {
			continue
		}
		why := strings.Join(st.Host.UnsupportedLayers[string(l)], "; ")
		if why == "" {
			why = "the satellite does not know the layer"
		}
		return apierror.New(v1.FailSatelliteDoesNotSupportLayer, "Node '%s' does not support layer %s.", node, l).
			Because("%s", why).Fix("Install what is missing and reconnect the node, or choose another layer list, such as --layer-list storage.").
			Ref("Node", node)
	}
	return nil
}

func choosePool(w *model.World, d *model.Definition, vd model.VolumeDefinition, n *model.Node, in New) (*model.Pool, error) {
	name := in.Pool
	if in.Diskless != model.Diskful {
		if name == "" {
			name = model.DefaultDisklessPool
		}
	} else if name == "" {
		name = poolProperty(w, d, vd, n, in)
	}
	p, ok := w.Pools.Get(n.Name, name)
	if !ok {
		f := apicall.NotFound(v1.FailNotFoundStoragePool, describe.PoolName(n.Name, name), "Node", n.Name, "StorPoolDfn", name)
		if name == model.DefaultPool {
			f.Code = v1.FailNotFoundDefaultStoragePool
			f.Because("no storage pool was named, and node '%s' has none that could be chosen", n.Name).
				Fix("Create one with 'storage-pool create', or choose another node; 'storage-pool list -n %s' shows what is there.", n.Name)
		}
		return nil, f
	}
	if p.Diskless() != (in.Diskless != model.Diskful) {
		return nil, apierror.New(v1.FailInvalidStoragePoolName, "Storage pool '%s' on node '%s' does not fit.", p.Name, n.Name).
			Because("it is of kind %s", p.Kind).Fix("Choose a pool with storage for a diskful replica, a DISKLESS one for a diskless replica.")
	}
	return p, nil
}

// poolProperty finds the pool's name: the closest object that names one wins.
func poolProperty(w *model.World, d *model.Definition, vd model.VolumeDefinition, n *model.Node, in New) string {
	for _, l := range w.AddReplica(w.VolumeScope(d, &vd), n.Name, in.Props).PoolChoice() {
		if l.Props[model.KeyPool] != "" {
			return l.Props[model.KeyPool]
		}
	}
	return cmp.Or(in.Otherwise, model.DefaultPool)
}

// Stack is the layer stack in effect: request, definition, group, default.
func Stack(w *model.World, d *model.Definition, requested []v1.LayerType) []v1.LayerType {
	switch {
	case len(requested) > 0:
		return requested
	case len(d.Stack) > 0:
		return d.Stack
	}
	if g, ok := w.Groups.Get(d.Group); ok && len(g.Filter.LayerStack) > 0 {
		var out []v1.LayerType
		for _, l := range g.Filter.LayerStack {
			out = append(out, v1.LayerType(strings.ToUpper(l)))
		}
		return out
	}
	return name.ChooseStack(nil, nil, nil, slices.ContainsFunc(d.Volumes, func(v model.VolumeDefinition) bool { return v.Encrypted }))
}

// PoolFor finds the pool that a volume of a new replica would be in.
func PoolFor(w *model.World, d *model.Definition, vd model.VolumeDefinition, in New) (*model.Pool, error) {
	n, ok := w.Nodes.Get(in.Node)
	if !ok {
		return nil, apicall.NotFound(v1.FailNotFoundNode, describe.NodeName(in.Node), "Node", in.Node)
	}
	return choosePool(w, d, vd, n, in)
}
