package resourcegroup

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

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

func volumeGroupRoutes() []route.Route {
	return []route.Route{
		route.Read("GET /v1/resource-groups/{resource_group}/volume-groups", listVolumeGroups, route.Spec{
			Name: "ResourceGroup.VolumeGroups", Access: authz.Readers, Query: "offset limit",
			Summary: "List the volume groups of a resource group.",
		}),
		route.Read("GET /v1/resource-groups/{resource_group}/volume-groups/{volume_number}", getVolumeGroup, route.Spec{
			Access:  authz.Readers,
			Summary: "Get a volume group.",
		}),
		route.Write("POST /v1/resource-groups/{resource_group}/volume-groups", createVolumeGroup, route.Spec{
			Name: "ResourceGroup.CreateVolumeGroup", Access: authz.Administrators, AlsoFor: authz.Platform,
			Status: 201, Mask: v1.MaskVolumeGroup | v1.MaskCreate,
			Summary: "Create a volume group.",
		}),
		route.Write("PUT /v1/resource-groups/{resource_group}/volume-groups/{volume_number}",
			modifyVolumeGroup, route.Spec{
				Access: authz.Administrators, AlsoFor: authz.Platform, Mask: v1.MaskVolumeGroup | v1.MaskModify,
				Summary: "Change a volume group.",
			}),
		route.Command("DELETE /v1/resource-groups/{resource_group}/volume-groups/{volume_number}",
			removeVolumeGroup, route.Spec{
				Access: authz.Administrators, AlsoFor: authz.Platform, Mask: v1.MaskVolumeGroup | v1.MaskDelete,
				Summary: "Delete a volume group.",
			}),
		route.Read("GET /v1/resource-groups/{resource_group}/volume-groups/properties/info",
			route.PropertyInfoReader(prop.VolumeGroup), route.Spec{
				Access:  authz.Readers,
				Summary: "Describe the properties of volume groups.",
			}),
	}
}

// volumeNumber parses the volume number in the request path.
func volumeNumber(r *route.Request) (int, error) {
	n, err := strconv.Atoi(r.Param("volume_number"))
	if err != nil {
		return 0, apierror.New(v1.FailInvalidVolumeNumber, "'%s' is not a valid volume number.",
			r.Param("volume_number")).
			Because("a volume number must be an integer").Fix("Use a number from 0 to 65534.")
	}
	if f := name.CheckVolumeNumber(n); f != nil {
		return 0, f
	}
	return n, nil
}

func listVolumeGroups(w *model.World, r *route.Request) ([]v1.VolumeGroup, error) {
	g, err := Find(w, r.Param("resource_group"))
	if err != nil {
		return nil, err
	}
	out := []v1.VolumeGroup{}
	for _, v := range g.Volumes {
		out = append(out, render.VolumeGroup(v))
	}
	return route.Page(r, out), nil
}

func findVolumeGroup(w *model.World, r *route.Request) (*model.Group, model.VolumeGroup, error) {
	g, err := Find(w, r.Param("resource_group"))
	if err != nil {
		return nil, model.VolumeGroup{}, err
	}
	nr, err := volumeNumber(r)
	if err != nil {
		return nil, model.VolumeGroup{}, err
	}
	if v, ok := g.Volume(nr); ok {
		return g, v, nil
	}
	return nil, model.VolumeGroup{}, apicall.NotFound(v1.FailNotFoundVolumeGroup, describe.VolumeGroupName(g.Name, nr),
		"RscGrp", g.Name)
}

func getVolumeGroup(w *model.World, r *route.Request) (v1.VolumeGroup, error) {
	_, v, err := findVolumeGroup(w, r)
	if err != nil {
		return v1.VolumeGroup{}, err
	}
	return render.VolumeGroup(v), nil
}

// lowestFree returns the lowest unused number.
func lowestFree(used func(int) bool) int {
	n := 0
	for used(n) {
		n++
	}
	return n
}

func applyGrossFlag(isGross bool, flags []string) (bool, error) {
	for _, f := range flags {
		switch strings.ToUpper(f) {
		case "GROSS_SIZE":
			isGross = true
		case "-GROSS_SIZE":
			isGross = false
		default:
			return isGross, apierror.New(v1.FailInvalidRequest, "'%s' is not a valid volume group flag.", f).
				Because("field 'flags' has an unknown value").Fix("Use GROSS_SIZE or -GROSS_SIZE.")
		}
	}
	return isGross, nil
}

func createVolumeGroup(tx *model.Tx, r *route.Request, in *v1.VolumeGroup) ([]v1.ApiCallRc, error) {
	g, err := Find(tx.World, r.Param("resource_group"))
	if err != nil {
		return nil, err
	}
	nr := lowestFree(func(n int) bool { _, used := g.Volume(n); return used })
	if in.VolumeNumber != nil {
		nr = int(*in.VolumeNumber)
	}
	if f := name.CheckVolumeNumber(nr); f != nil {
		return nil, f
	}
	if _, ok := g.Volume(nr); ok {
		return nil, apicall.AlreadyExists(v1.FailExistsVolumeGroup, describe.VolumeGroupName(g.Name, nr))
	}
	v := model.VolumeGroup{Number: nr, UUID: tx.NewUUID()}
	if v.Props, _, err = apicall.ModifyProps(prop.VolumeGroup, nil, in.Props, nil, nil); err != nil {
		return nil, err
	}
	if v.Gross, err = applyGrossFlag(false, in.Flags); err != nil {
		return nil, err
	}
	next := *g
	next.Volumes = append(slices.Clone(g.Volumes), v)
	slices.SortFunc(next.Volumes, func(a, b model.VolumeGroup) int { return cmp.Compare(a.Number, b.Number) })
	tx.PutGroup(&next)
	return []v1.ApiCallRc{
		apicall.Created(describe.VolumeGroupName(g.Name, nr), v.UUID, "RscGrp", g.Name, "VlmNr", strconv.Itoa(nr)),
	}, nil
}

func modifyVolumeGroup(tx *model.Tx, r *route.Request, in *v1.VolumeGroupModify) ([]v1.ApiCallRc, error) {
	g, v, err := findVolumeGroup(tx.World, r)
	if err != nil {
		return nil, err
	}
	props, msgs, err := apicall.ModifyProps(prop.VolumeGroup, v.Props, in.OverrideProps, in.DeleteProps,
		in.DeleteNamespaces)
	if err != nil {
		return nil, err
	}
	v.Props = props
	if v.Gross, err = applyGrossFlag(v.Gross, in.Flags); err != nil {
		return nil, err
	}
	next := *g
	next.Volumes = slices.Clone(g.Volumes)
	for i := range next.Volumes {
		if next.Volumes[i].Number == v.Number {
			next.Volumes[i] = v
		}
	}
	tx.PutGroup(&next)
	return append([]v1.ApiCallRc{
		apicall.Modified(describe.VolumeGroupName(g.Name, v.Number), v.UUID, "RscGrp", g.Name),
	}, msgs...), nil
}

func removeVolumeGroup(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	n := r.Param("resource_group")
	g, err := Find(tx.World, n)
	if err != nil {
		return nil, err
	}
	nr, err := volumeNumber(r)
	if err != nil {
		return nil, err
	}
	v, ok := g.Volume(nr)
	if !ok {
		return []v1.ApiCallRc{apicall.NothingToDelete(describe.VolumeGroupName(g.Name, nr), "RscGrp", g.Name)}, nil
	}
	next := *g
	next.Volumes = slices.DeleteFunc(slices.Clone(g.Volumes), func(o model.VolumeGroup) bool { return o.Number == nr })
	tx.PutGroup(&next)
	return []v1.ApiCallRc{apicall.Deleted(describe.VolumeGroupName(g.Name, nr), v.UUID, "RscGrp", g.Name)}, nil
}
