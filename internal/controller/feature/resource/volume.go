package resource

import (
	"slices"
	"strconv"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

func volumeRoutes() []route.Route {
	return []route.Route{
		route.Read("GET /v1/resource-definitions/{resource}/resources/{node}/volumes", listVolumes, route.Spec{
			Name: "Resource.Volumes", Access: authz.Readers, Query: "offset limit",
			Summary: "List the volumes of a replica.",
		}),
		route.Read("GET /v1/resource-definitions/{resource}/resources/{node}/volumes/{volume_number}",
			getVolume, route.Spec{
				Access:  authz.Readers,
				Summary: "Get a volume of a replica.",
			}),
		route.Write("PUT /v1/resource-definitions/{resource}/resources/{node}/volumes/{volume_number}",
			modifyVolume, route.Spec{
				Access: authz.Tenants, Mask: v1.MaskVolume | v1.MaskModify,
				Summary: "Change the properties of a volume.",
			}),
		route.Read("GET /v1/resource-definitions/{resource}/resources/{node}/volumes/properties/info",
			route.PropertyInfoReader(prop.Volume), route.Spec{
				Access:  authz.Readers,
				Summary: "Describe the properties of volumes.",
			}),
	}
}

func listVolumes(w *model.World, r *route.Request) ([]v1.Volume, error) {
	_, res, err := find(w, r)
	if err != nil {
		return nil, err
	}
	out := render.ResourceWithVolumes(w, res).Volumes
	if out == nil {
		out = []v1.Volume{}
	}
	return route.Page(r, out), nil
}

func findVolume(w *model.World, r *route.Request) (*model.Definition, *model.Resource, model.Volume, error) {
	d, res, err := find(w, r)
	if err != nil {
		return nil, nil, model.Volume{}, err
	}
	nr, err := strconv.Atoi(r.Param("volume_number"))
	if err != nil {
		return nil, nil, model.Volume{}, apierror.New(v1.FailInvalidVolumeNumber, "'%s' is not a valid volume number.",
			r.Param("volume_number")).
			Because("a volume number must be an integer").Fix("Use a number from 0 to 65534.")
	}
	if v, ok := res.Volume(nr); ok {
		return d, res, v, nil
	}
	return nil, nil, model.Volume{}, apicall.NotFound(v1.FailNotFoundVolume,
		"volume "+strconv.Itoa(nr)+" of "+describe.ResourceName(d.Name, res.Node), "RscDfn", d.Name, "Node", res.Node)
}

func getVolume(w *model.World, r *route.Request) (v1.Volume, error) {
	d, res, v, err := findVolume(w, r)
	if err != nil {
		return v1.Volume{}, err
	}
	return render.Volume(w, d, res, v), nil
}

func modifyVolume(tx *model.Tx, r *route.Request, in *v1.VolumeModify) ([]v1.ApiCallRc, error) {
	d, res, v, err := findVolume(tx.World, r)
	if err != nil {
		return nil, err
	}
	props, msgs, err := apicall.ModifyProps(prop.Volume, v.Props, in.OverrideProps, in.DeleteProps, in.DeleteNamespaces)
	if err != nil {
		return nil, err
	}
	next := *res
	next.Volumes = slices.Clone(res.Volumes)
	for i := range next.Volumes {
		if next.Volumes[i].Number == v.Number {
			next.Volumes[i].Props = props
		}
	}
	tx.PutResource(&next)
	return append(msgs,
		apicall.Modified("volume "+strconv.Itoa(v.Number)+" of "+describe.ResourceName(d.Name, res.Node), v.UUID,
			"RscDfn", d.Name, "Node", res.Node)), nil
}
