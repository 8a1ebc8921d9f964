package trash

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// TargetRestorer recreates the gateway target of a resource that has been restored from the trash.
type TargetRestorer func(tx *model.Tx, deleted *model.Target, d *model.Definition) error

func routes(targets TargetRestorer) []route.Route {
	return []route.Route{
		route.Read("GET /v1/trash", listTrash, route.Spec{
			Name: "Trash.List", Access: authz.Readers, Query: "offset limit",
			Summary: "List the deleted resources that can be restored.",
		}),
		route.Write("POST /v1/trash/{entry}/restore", targets.restoreTrash, route.Spec{
			Name: "Trash.Restore", Access: authz.Operators, Status: 201,
			Mask: v1.MaskResourceDefinition | v1.MaskCreate, BodyOptional: true,
			Summary: "Restore a deleted resource, which is identified by its name or the ID of its entry.",
		}),
		route.Command("DELETE /v1/trash/{entry}", purgeTrash, route.Spec{
			Name: "Trash.Purge", Access: authz.Operators, Mask: v1.MaskResourceDefinition | v1.MaskDelete,
			Summary: "Destroy the data of a deleted resource.",
		}),
	}
}

func listTrash(w *model.World, r *route.Request) ([]v1.TrashEntry, error) {
	return route.Page(r, Entries(w)), nil
}

func (restoreTarget TargetRestorer) restoreTrash(
	tx *model.Tx, r *route.Request, in *v1.TrashRestore,
) ([]v1.ApiCallRc, error) {
	e, err := Find(tx.World, r.Param("entry"))
	if err != nil {
		return nil, err
	}
	d, err := Restore(tx, e, *in)
	if err == nil && e.Target != nil {
		err = restoreTarget(tx, e.Target, d)
	}
	if err != nil {
		return nil, err
	}
	return []v1.ApiCallRc{{RetCode: v1.Created, Message: "Resource '" + d.Name + "' restored from the trash.",
		ObjRefs: map[string]string{"RscDfn": d.Name, "UUID": d.UUID}}}, nil
}

func purgeTrash(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	e, err := Find(tx.World, r.Param("entry"))
	if err != nil {
		return nil, err
	}
	Purge(tx, e, "")
	return []v1.ApiCallRc{{RetCode: v1.Deleted,
		Message: "Resource '" + e.Definition.Name + "' purged from the trash."}}, nil
}
