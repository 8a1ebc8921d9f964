// Package storagepool implements the endpoints for storage pools and storage pool definitions.
package storagepool

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/controller/core/sharedpool"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/remote"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/trash"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Routes returns the storage pool endpoints.
func Routes() []route.Route {
	return slices.Concat([]route.Route{
		route.Read("GET /v1/nodes/{node}/storage-pools", listOfNode, route.Spec{
			Name: "StoragePool.List", Access: authz.Readers, Query: "storage_pools props offset limit",
			Summary: "List the storage pools of a node.",
		}),
		route.Read("GET /v1/view/storage-pools", list, route.Spec{
			Access: authz.Readers, Query: "nodes storage_pools props offset limit",
			Summary: "List the storage pools of all nodes.",
		}),
		route.Read("GET /v1/nodes/{node}/storage-pools/{storagepool}", get, route.Spec{
			Name: "StoragePool.Get", Access: authz.Readers,
			Summary: "Get a storage pool.",
		}),
		route.Write("POST /v1/nodes/{node}/storage-pools", create, route.Spec{
			Access: authz.PoolCreators, Status: 201, Mask: v1.MaskStoragePool | v1.MaskCreate,
			Summary: "Create a storage pool.",
		}),
		route.Write("PUT /v1/nodes/{node}/storage-pools/{storagepool}", modify, route.Spec{
			Name: "StoragePool.Modify", Access: authz.Administrators, Mask: v1.MaskStoragePool | v1.MaskModify,
			Summary: "Change the properties of a storage pool.",
		}),
		route.Command("DELETE /v1/nodes/{node}/storage-pools/{storagepool}", remove, route.Spec{
			Name: "StoragePool.Delete", Access: authz.Administrators, Mask: v1.MaskStoragePool | v1.MaskDelete,
			Summary: "Delete a storage pool.",
		}),
		route.Read("GET /v1/nodes/{node}/storage-pools/properties/info",
			route.PropertyInfoReader(prop.StoragePool), route.Spec{
				Name: "StoragePool.PropertiesInfo", Access: authz.Readers,
				Summary: "Describe the properties of storage pools.",
			}),
		route.Write("POST /v1/nodes/{node}/storage-pools/{storagepool}/rebuild", rebuild, route.Spec{
			Name: "Move.Rebuild", Access: authz.Administrators, Mask: v1.MaskStoragePool | v1.MaskModify,
			BodyOptional: true, NoWait: true,
			Summary: "Start to recreate the failed disks in a storage pool.",
		}),
	}, definitionRoutes())
}

func listOfNode(w *model.World, r *route.Request) ([]v1.StoragePool, error) {
	n, err := apicall.FindNode(w, r.Param("node"))
	if err != nil {
		return nil, err
	}
	return route.Page(r, matchingPools(w, r, route.Filter{model.Key(n.Name): true})), nil
}

func list(w *model.World, r *route.Request) ([]v1.StoragePool, error) {
	return route.Page(r, matchingPools(w, r, route.NameFilter(r, "nodes"))), nil
}

func matchingPools(w *model.World, r *route.Request, nodes route.Filter) []v1.StoragePool {
	names := route.NameFilter(r, "storage_pools")
	out := []v1.StoragePool{}
	for p := range w.Pools.All {
		if nodes.Has(p.Node) && names.Has(p.Name) && route.HasProps(r, p.Props) {
			out = append(out, render.Pool(w, p))
		}
	}
	return out
}

func get(w *model.World, r *route.Request) (v1.StoragePool, error) {
	p, err := route.FindPool(w, r)
	if err != nil {
		return v1.StoragePool{}, err
	}
	return render.Pool(w, p), nil
}

// normalizeBacking converts the legacy properties for the backing storage of a pool to model.KeyPoolBacking.
func normalizeBacking(props map[string]string) map[string]string {
	out := map[string]string{}
	var vg, thin string
	for k, v := range props {
		switch k {
		case "StorDriver/LvmVg":
			vg = v
		case "StorDriver/ThinPool":
			thin = v
		case "StorDriver/ZPool", "StorDriver/ZPoolThin", "StorDriver/FileDir", "StorDriver/EBS/Remote":
			out[model.KeyPoolBacking] = v
		default:
			out[k] = v
		}
	}
	switch {
	case vg != "" && thin != "":
		out[model.KeyPoolBacking] = vg + "/" + thin
	case vg != "":
		out[model.KeyPoolBacking] = vg
	}
	return out
}

func checkBacking(k v1.ProviderKind, backing string) error {
	caps := capability.Of(k)
	if !caps.Has(capability.Implemented) {
		return apierror.New(v1.FailInvalidStorageDriver, "Storage pools of kind '%s' are not supported.", k).
			Because("field 'provider_kind' has an unknown value").
			Fix("Use %s.", capability.Names(capability.Implemented))
	}
	reason := caps.CheckBacking(backing)
	if backing == "" && !caps.Has(capability.Diskless) {
		reason = "property '" + model.KeyPoolBacking + "' is missing"
	}
	if reason == "" {
		return nil
	}
	return apierror.New(v1.FailInvalidProp, "The backing storage of the storage pool is missing or invalid.").
		Because("%s", reason).Fix("For kind %s, specify %s in '%s'.", k, caps.Backing.Help, model.KeyPoolBacking)
}

func create(tx *model.Tx, r *route.Request, in *v1.StoragePool) ([]v1.ApiCallRc, error) {
	p, rcs, err := Create(tx, r.Param("node"), in)
	if err == nil {
		r.AwaitPools = append(r.AwaitPools, [2]string{p.Node, p.Name})
	}
	return rcs, err
}

// Create adds a storage pool to a node.
func Create(tx *model.Tx, node string, in *v1.StoragePool) (*model.Pool, []v1.ApiCallRc, error) {
	n, err := apicall.FindNode(tx.World, node)
	if err != nil {
		return nil, nil, err
	}
	if f := name.CheckStoragePool(in.StoragePoolName); f != nil {
		return nil, nil, f
	}
	if _, ok := tx.Pools.Get(n.Name, in.StoragePoolName); ok {
		return nil, nil, apicall.AlreadyExists(v1.FailExistsStoragePool, describe.PoolName(n.Name, in.StoragePoolName)).
			Ref("Node", n.Name).Ref("StorPoolDfn", in.StoragePoolName)
	}
	if !n.Type.HasSatellite() {
		return nil, nil, apierror.New(v1.FailInvalidNodeType,
			"Node '%s' has no satellite and cannot have storage pools.",
			n.Name).
			Because("its type is %s", n.Type).Fix("Change the node's type to Satellite or Combined.")
	}
	p, err := newPool(tx, n, in)
	if err != nil {
		return nil, nil, err
	}
	if err := sharedpool.CheckPool(tx.World, p); err != nil {
		return nil, nil, err
	}
	ensureDefinition(tx, p.Name)
	tx.PutPool(p)
	return p, []v1.ApiCallRc{
		apicall.Created(describe.PoolName(n.Name, p.Name), p.UUID, "Node", n.Name, "StorPoolDfn", p.Name),
	}, nil
}

func newPool(tx *model.Tx, n *model.Node, in *v1.StoragePool) (*model.Pool, error) {
	requested := normalizeBacking(in.Props)
	if err := checkBacking(in.ProviderKind, requested[model.KeyPoolBacking]); err != nil {
		return nil, err
	}
	if err := checkNodeType(n, in.ProviderKind); err != nil {
		return nil, err
	}
	if in.ProviderKind == v1.ProviderKindEbsInit || in.ProviderKind == v1.ProviderKindEbsTarget {
		if _, err := remote.Find(tx.World, requested[model.KeyPoolBacking], model.RemoteEBS); err != nil {
			return nil, err
		}
	}
	if err := checkBackingUnused(tx.World, n.Name, in.ProviderKind, requested[model.KeyPoolBacking]); err != nil {
		return nil, err
	}
	props, _, err := apicall.ModifyProps(prop.StoragePool, nil, requested, nil, nil)
	if err != nil {
		return nil, err
	}
	shared := in.SharedSpace
	// FreeSpaceMgrName is the legacy field for the shared space. Names with a separator are those of unshared pools.
	if shared == "" && !strings.ContainsAny(in.FreeSpaceMgrName, ":;") {
		shared = in.FreeSpaceMgrName
	}
	if shared != "" {
		if f := name.CheckSharedSpace(shared); f != nil {
			return nil, f
		}
	}
	return &model.Pool{Node: n.Name, Name: in.StoragePoolName, UUID: tx.NewUUID(), Kind: in.ProviderKind,
		Props: props, SharedSpace: shared, ExternalLocking: in.ExternalLocking}, nil
}

// checkBackingUnused rejects a second pool on the same backing storage of a node. Both pools would count the
// same space, and neither could distinguish its own volumes from those of the other.
func checkBackingUnused(w *model.World, n string, k v1.ProviderKind, backing string) error {
	for p := range w.Pools.Under(n) {
		if p.Kind == k && capability.Of(k).SameBacking(p.Props[model.KeyPoolBacking], backing) {
			return apierror.New(v1.FailExistsStoragePool,
				"'%s' is already the backing storage of pool '%s' on node '%s'.", backing, p.Name, n).
				Because("two storage pools on the same backing storage would count the same space twice").
				Fix("Use the existing pool or different backing storage.")
		}
	}
	return nil
}

func ensureDefinition(tx *model.Tx, p string) {
	if _, ok := tx.PoolDefinitions.Get(p); !ok {
		tx.PutPoolDefinition(&model.PoolDefinition{Name: p, UUID: tx.NewUUID()})
	}
}

func modify(tx *model.Tx, r *route.Request, in *v1.StoragePoolDefinitionModify) ([]v1.ApiCallRc, error) {
	p, err := route.FindPool(tx.World, r)
	if err != nil {
		return nil, err
	}
	if b, set := in.OverrideProps[model.KeyPoolBacking]; set && b != p.Props[model.KeyPoolBacking] &&
		countResources(tx.World, p) > 0 {
		return nil, apierror.New(v1.FailInUse, "Storage pool '%s' on node '%s' cannot be moved to '%s'.",
			p.Name, p.Node, b).
			Because("it contains volumes").Fix("Move or delete its volumes first.")
	}
	props, msgs, err := apicall.ModifyProps(prop.StoragePool, p.Props, in.OverrideProps, in.DeleteProps,
		in.DeleteNamespaces)
	if err != nil {
		return nil, err
	}
	if err := checkBacking(p.Kind, props[model.KeyPoolBacking]); err != nil {
		return nil, err
	}
	if props[model.KeyPoolBacking] != p.Props[model.KeyPoolBacking] {
		if err := trash.Vacate(tx, p.Location()); err != nil {
			return nil, err
		}
		delete(props, model.KeyPoolIdentity) // it identifies the previous storage
	}
	next := *p
	next.Props = props
	tx.PutPool(&next)
	return append([]v1.ApiCallRc{
		apicall.Modified(describe.PoolName(p.Node, p.Name), p.UUID, "Node", p.Node, "StorPoolDfn", p.Name),
	}, msgs...), nil
}

func countResources(w *model.World, p *model.Pool) int {
	n := 0
	for range w.ResourcesIn(p.Node, p.Name) {
		n++
	}
	return n
}

func remove(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	n, name := r.Param("node"), r.Param("storagepool")
	p, ok := tx.Pools.Get(n, name)
	if !ok {
		return []v1.ApiCallRc{apicall.NothingToDelete(describe.PoolName(n, name), "Node", n, "StorPoolDfn", name)}, nil
	}
	if model.Key(p.Name) == model.Key(model.DefaultDisklessPool) {
		return nil, apierror.New(v1.FailInUse, "The storage pool '%s' cannot be deleted.", p.Name).
			Because("every satellite has it").Fix("No action is needed.")
	}
	if used := countResources(tx.World, p); used > 0 {
		return nil, apierror.New(v1.FailInUse, "Storage pool '%s' on node '%s' is in use.", p.Name, p.Node).
			Because("number of resources that have volumes in it: %d", used).
			Fix("Delete or move them first; 'volume list -s %s -n %s' shows them.", p.Name, p.Node)
	}
	if snapshots := snapshotting.CountInPool(tx.World, p.Node, p.Name); snapshots > 0 {
		return nil, apierror.New(v1.FailInUse, "Storage pool '%s' on node '%s' is in use.", p.Name, p.Node).
			Because("number of snapshots in it: %d", snapshots).
			Fix("Delete them first; 'snapshot list -n %s' shows them.", p.Node)
	}
	if err := trash.Vacate(tx, p.Location()); err != nil {
		return nil, err
	}
	tx.DeletePool(p.Node, p.Name)
	deleteUnusedDefinition(tx, p.Name)
	return []v1.ApiCallRc{
		apicall.Deleted(describe.PoolName(p.Node, p.Name), p.UUID, "Node", p.Node, "StorPoolDfn", p.Name),
	}, nil
}

// deleteUnusedDefinition deletes a storage pool definition that was created implicitly and is no longer used.
func deleteUnusedDefinition(tx *model.Tx, p string) {
	d, ok := tx.PoolDefinitions.Get(p)
	if !ok || len(d.Props) > 0 || isDefault(p) {
		return
	}
	for o := range tx.Pools.All {
		if model.Key(o.Name) == model.Key(p) {
			return
		}
	}
	tx.DeletePoolDefinition(p)
}

func isDefault(p string) bool {
	return model.Key(p) == model.Key(model.DefaultPool) || model.Key(p) == model.Key(model.DefaultDisklessPool)
}
