package resource

import (
	"slices"
	"strconv"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

func volumeRoutes() []route.Route {
	const vol = path + "/resources/{node}/volumes"
	return []route.Route{
		{Method: "GET", Path: vol, Read: listVolumes},
		{Method: "GET", Path: vol + "/{volume_number}", Read: getVolume},
		{
			Method: "PUT",
			Path:   vol + "/{volume_number}",
			Mask:   v1.MaskVolume | v1.MaskModify,
			Body:   route.New[v1.VolumeModify],
			Write:  modifyVolume,
		},
		{Method: "GET", Path: vol + "/properties/info", Read: route.PropertyInfoReader(prop.Volume)},
	}
}

func listVolumes(w *model.World, r *route.Request) (any, error) {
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

func getVolume(w *model.World, r *route.Request) (any, error) {
	d, res, v, err := findVolume(w, r)
	if err != nil {
		return nil, err
	}
	return render.Volume(w, d, res, v), nil
}

func modifyVolume(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	in := r.Body.(*v1.VolumeModify)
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
