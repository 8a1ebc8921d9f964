// Package settings implements the endpoints for controller properties.
package settings

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/netoptions"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// PropertyRoutes returns the controller property endpoints.
func PropertyRoutes() []route.Route {
	return []route.Route{
		{Method: "GET", Path: "/controller/properties", Read: listProperties},
		{
			Method:  "POST",
			Path:    "/controller/properties",
			Success: 201,
			Mask:    v1.MaskControllerConfig | v1.MaskModify,
			Body:    route.New[v1.ControllerPropsModify],
			Write:   modifyProperties,
		},
		{
			Method: "DELETE",
			Path:   "/controller/properties/{key...}",
			Mask:   v1.MaskControllerConfig | v1.MaskDelete,
			Write:  removeProperty,
		},
		{Method: "GET", Path: "/controller/properties/info", Read: route.PropertyInfoReader(prop.Controller)},
		{Method: "GET", Path: "/controller/properties/info/all", Read: allPropertyInfos},
	}
}

func listProperties(w *model.World, r *route.Request) (any, error) {
	if r.Caller.Role == authz.Receiver {
		return map[string]string{"Cluster/LocalID": w.Props()["Cluster/LocalID"]}, nil
	}
	if p := w.Props(); p != nil {
		return render.Props(p), nil
	}
	return map[string]string{}, nil
}

func allPropertyInfos(*model.World, *route.Request) (any, error) {
	out := map[string]map[string]v1.PropsInfo{}
	for _, c := range prop.Classes() {
		out[string(c)] = prop.Infos(c)
	}
	return out, nil
}

func modifyProperties(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	in := r.Body.(*v1.ControllerPropsModify)
	return changeProps(tx, in.OverrideProps, in.DeleteProps, in.DeleteNamespaces)
}

func removeProperty(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	return changeProps(tx, nil, []string{r.Param("key")}, nil)
}

func changeProps(
	tx *model.Tx, override map[string]string, deleteKeys, deleteNamespaces []string,
) ([]v1.ApiCallRc, error) {
	props, msgs, err := apicall.ModifyProps(prop.Controller, tx.Props(), override, deleteKeys, deleteNamespaces)
	if err != nil {
		return nil, err
	}
	tx.SetController(&model.Controller{Props: props})
	if err := netoptions.CheckController(tx.Base(), tx.World); err != nil {
		return nil, err
	}
	if len(msgs) == 0 {
		msgs = append(msgs, apicall.Info(v1.Modified, "Controller properties are unchanged."))
	}
	return msgs, nil
}
