package storagepool

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

func definitionRoutes() []route.Route {
	const path = "/storage-pool-definitions"
	return []route.Route{
		{Method: "GET", Path: path, Read: listDefinitions},
		{Method: "GET", Path: path + "/{storagepool}", Read: getDefinition},
		{
			Method:  "POST",
			Path:    path,
			Success: 201,
			Mask:    v1.MaskStoragePoolDefinition | v1.MaskCreate,
			Body:    route.New[v1.StoragePoolDefinition],
			Write:   createDefinition,
		},
		{
			Method: "PUT",
			Path:   path + "/{storagepool}",
			Mask:   v1.MaskStoragePoolDefinition | v1.MaskModify,
			Body:   route.New[v1.StoragePoolDefinitionModify],
			Write:  modifyDefinition,
		},
		{
			Method: "DELETE",
			Path:   path + "/{storagepool}",
			Mask:   v1.MaskStoragePoolDefinition | v1.MaskDelete,
			Write:  removeDefinition,
		},
		{Method: "GET", Path: path + "/properties/info", Read: route.PropertyInfoReader(prop.StoragePoolDefinition)},
	}
}

func listDefinitions(w *model.World, r *route.Request) (any, error) {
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

func getDefinition(w *model.World, r *route.Request) (any, error) {
	p, err := findDefinition(w, r.Param("storagepool"))
	if err != nil {
		return nil, err
	}
	return render.PoolDefinition(p), nil
}

func createDefinition(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	in := r.Body.(*v1.StoragePoolDefinition)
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

func modifyDefinition(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	in := r.Body.(*v1.StoragePoolDefinitionModify)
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
