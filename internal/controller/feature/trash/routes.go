package trash

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// TargetRestorer recreates the gateway target of a resource that has been restored from the trash.
type TargetRestorer func(tx *model.Tx, deleted *model.Target, d *model.Definition) error

// Routes returns the endpoints of the trash.
func Routes(targets TargetRestorer) []route.Route {
	const mask = v1.MaskResourceDefinition
	return []route.Route{
		{Method: "GET", Path: "/trash", Read: listTrash},
		{Method: "POST", Path: "/trash/{entry}/restore", Success: 201, Mask: mask | v1.MaskCreate,
			Body: route.New[v1.TrashRestore], BodyOptional: true, Write: targets.restoreTrash},
		{Method: "DELETE", Path: "/trash/{entry}", Mask: mask | v1.MaskDelete, Write: purgeTrash},
	}
}

func listTrash(w *model.World, r *route.Request) (any, error) {
	return route.Page(r, Entries(w)), nil
}

func (restoreTarget TargetRestorer) restoreTrash(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	e, err := Find(tx.World, r.Param("entry"))
	if err != nil {
		return nil, err
	}
	d, err := Restore(tx, e, *r.Body.(*v1.TrashRestore))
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
