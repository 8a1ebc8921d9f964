package storagepool

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

func definitionRoutes() []route.Route {
	return []route.Route{
		route.Read("GET /v1/storage-pool-definitions", listDefinitions, route.Spec{
			Name: "StoragePool.Definitions", Access: authz.Readers, Query: "offset limit",
			Summary: "List storage pool definitions.",
		}),
		route.Read("GET /v1/storage-pool-definitions/{storagepool}", getDefinition, route.Spec{
			Name: "StoragePool.Definition", Access: authz.Readers,
			Summary: "Get a storage pool definition.",
		}),
		route.Write("POST /v1/storage-pool-definitions", createDefinition, route.Spec{
			Name: "StoragePool.CreateDefinition", Access: authz.Administrators, Status: 201,
			Mask:    v1.MaskStoragePoolDefinition | v1.MaskCreate,
			Summary: "Create a storage pool definition.",
		}),
		route.Write("PUT /v1/storage-pool-definitions/{storagepool}", modifyDefinition, route.Spec{
			Name: "StoragePool.ModifyDefinition", Access: authz.Administrators,
			Mask:    v1.MaskStoragePoolDefinition | v1.MaskModify,
			Summary: "Change the properties of a storage pool definition.",
		}),
		route.Command("DELETE /v1/storage-pool-definitions/{storagepool}", removeDefinition, route.Spec{
			Name: "StoragePool.DeleteDefinition", Access: authz.Administrators,
			Mask:    v1.MaskStoragePoolDefinition | v1.MaskDelete,
			Summary: "Delete a storage pool definition.",
		}),
		route.Read("GET /v1/storage-pool-definitions/properties/info",
			route.PropertyInfoReader(prop.StoragePoolDefinition), route.Spec{
				Access:  authz.Readers,
				Summary: "Describe the properties of storage pool definitions.",
			}),
	}
}

func listDefinitions(w *model.World, r *route.Request) ([]v1.StoragePoolDefinition, error) {
	out := []v1.StoragePoolDefinition{}
	for p := range w.PoolDefinitions.All {
		// LINSTOR omits the default diskless pool from the list, although it can be requested by name.
		if model.Key(p.Name) != model.Key(model.DefaultDisklessPool) {
			out = append(out, render.PoolDefinition(p))
		}
	}
	return route.Page(r, out), nil
}

func findDefinition(w *model.World, p string) (*model.PoolDefinition, error) {
	if got, ok := w.PoolDefinitions.Get(p); ok {
		return got, nil
	}
	return nil, apicall.NotFound(v1.FailNotFoundStoragePoolDefinition, describe.PoolDefinitionName(p), "StorPoolDfn", p)
}

func getDefinition(w *model.World, r *route.Request) (v1.StoragePoolDefinition, error) {
	p, err := findDefinition(w, r.Param("storagepool"))
	if err != nil {
		return v1.StoragePoolDefinition{}, err
	}
	return render.PoolDefinition(p), nil
}

func createDefinition(tx *model.Tx, _ *route.Request, in *v1.StoragePoolDefinition) ([]v1.ApiCallRc, error) {
	if f := name.CheckStoragePool(in.StoragePoolName); f != nil {
		return nil, f
	}
	if _, ok := tx.PoolDefinitions.Get(in.StoragePoolName); ok {
		return nil, apicall.AlreadyExists(v1.FailExistsStoragePoolDefinition,
			describe.PoolDefinitionName(in.StoragePoolName))
	}
	props, _, err := apicall.ModifyProps(prop.StoragePoolDefinition, nil, in.Props, nil, nil)
	if err != nil {
		return nil, err
	}
	p := &model.PoolDefinition{Name: in.StoragePoolName, UUID: tx.NewUUID(), Props: props}
	tx.PutPoolDefinition(p)
	return []v1.ApiCallRc{apicall.Created(describe.PoolDefinitionName(p.Name), p.UUID, "StorPoolDfn", p.Name)}, nil
}

func modifyDefinition(tx *model.Tx, r *route.Request, in *v1.StoragePoolDefinitionModify) ([]v1.ApiCallRc, error) {
	p, err := findDefinition(tx.World, r.Param("storagepool"))
	if err != nil {
		return nil, err
	}
	props, msgs, err := apicall.ModifyProps(prop.StoragePoolDefinition, p.Props, in.OverrideProps, in.DeleteProps,
		in.DeleteNamespaces)
	if err != nil {
		return nil, err
	}
	next := *p
	next.Props = props
	tx.PutPoolDefinition(&next)
	return append([]v1.ApiCallRc{apicall.Modified(describe.PoolDefinitionName(p.Name), p.UUID, "StorPoolDfn", p.Name)},
		msgs...), nil
}

func removeDefinition(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	n := r.Param("storagepool")
	p, ok := tx.PoolDefinitions.Get(n)
	if !ok {
		return []v1.ApiCallRc{apicall.NothingToDelete(describe.PoolDefinitionName(n), "StorPoolDfn", n)}, nil
	}
	for o := range tx.Pools.All {
		if model.Key(o.Name) == model.Key(n) {
			return nil, apierror.New(v1.FailInUse, "Storage pool definition '%s' is in use.", p.Name).
				Because("node '%s' has a storage pool of that name", o.Node).Fix("Delete the storage pools first.")
		}
	}
	if isDefault(n) {
		return nil, apierror.New(v1.FailInUse, "Storage pool definition '%s' cannot be deleted.", p.Name).
			Because("every cluster has it").Fix("No action is needed.")
	}
	tx.DeletePoolDefinition(n)
	return []v1.ApiCallRc{apicall.Deleted(describe.PoolDefinitionName(p.Name), p.UUID, "StorPoolDfn", p.Name)}, nil
}
