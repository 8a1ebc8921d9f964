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

func propertyRoutes() []route.Route {
	return []route.Route{
		route.Read("GET /v1/controller/properties", listProperties, route.Spec{
			Name: "Controller.Properties", Access: authz.Readers, AlsoFor: authz.Receiver,
			Summary: "Get the controller's properties.",
		}),
		route.Write("POST /v1/controller/properties", modifyProperties, route.Spec{
			Name: "Controller.Modify", Access: authz.Administrators, Status: 201,
			Mask:    v1.MaskControllerConfig | v1.MaskModify,
			Summary: "Set and delete properties of the controller.",
		}),
		route.Command("DELETE /v1/controller/properties/{key...}", removeProperty, route.Spec{
			Access: authz.Administrators, Mask: v1.MaskControllerConfig | v1.MaskDelete,
			Summary: "Delete a property of the controller.",
		}),
		route.Read("GET /v1/controller/properties/info", route.PropertyInfoReader(prop.Controller), route.Spec{
			Name: "Controller.PropertiesInfo", Access: authz.Readers,
			Summary: "Describe the properties of the controller.",
		}),
		route.Read("GET /v1/controller/properties/info/all", allPropertyInfos, route.Spec{
			Name: "Controller.AllPropertiesInfo", Access: authz.Readers,
			Summary: "Describe the properties of all kinds of objects.",
		}),
	}
}

func listProperties(w *model.World, r *route.Request) (map[string]string, error) {
	if r.Caller.Role == authz.Receiver {
		return map[string]string{"Cluster/LocalID": w.Props()["Cluster/LocalID"]}, nil
	}
	if p := w.Props(); p != nil {
		return render.Props(p), nil
	}
	return map[string]string{}, nil
}

func allPropertyInfos(*model.World, *route.Request) (map[string]map[string]v1.PropsInfo, error) {
	out := map[string]map[string]v1.PropsInfo{}
	for _, c := range prop.Classes() {
		out[string(c)] = prop.Infos(c)
	}
	return out, nil
}

func modifyProperties(tx *model.Tx, _ *route.Request, in *v1.ControllerPropsModify) ([]v1.ApiCallRc, error) {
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
	return append(msgs, netoptions.TLSOverrideWarnings(tx.World, override, "", "")...), nil
}
