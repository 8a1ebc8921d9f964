// Package controller implements the endpoints for controller properties.
package controller

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/netoptions"
	"github.com/holdfast-storage/holdfast/internal/controller/status/render"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Routes returns the controller property endpoints.
func Routes() []routes.Route {
	return []routes.Route{
		{Method: "GET", Path: "/controller/properties", Read: list},
		{
			Method:  "POST",
			Path:    "/controller/properties",
			Success: 201,
			Mask:    v1.MaskControllerConfig | v1.MaskModify,
			Body:    routes.New[v1.ControllerPropsModify],
			Write:   modify,
		},
		{
			Method: "DELETE",
			Path:   "/controller/properties/{key...}",
			Mask:   v1.MaskControllerConfig | v1.MaskDelete,
			Write:  remove,
		},
		{Method: "GET", Path: "/controller/properties/info", Read: routes.PropertyInfoReader(prop.Controller)},
		{Method: "GET", Path: "/controller/properties/info/all", Read: allPropertyInfos},
	}
}

func list(w *model.World, r *routes.Request) (any, error) {
	if r.Caller.Role == authz.Receiver {
		return map[string]string{"Cluster/LocalID": w.Props()["Cluster/LocalID"]}, nil
	}
	if p := w.Props(); p != nil {
		return render.Props(p), nil
	}
	return map[string]string{}, nil
}

func allPropertyInfos(*model.World, *routes.Request) (any, error) {
	out := map[string]map[string]v1.PropsInfo{}
	for _, c := range prop.Classes() {
		out[string(c)] = prop.Infos(c)
	}
	return out, nil
}

func modify(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	in := r.Body.(*v1.ControllerPropsModify)
	return changeProps(tx, in.OverrideProps, in.DeleteProps, in.DeleteNamespaces)
}

func remove(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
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
