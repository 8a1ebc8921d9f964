package resourcedefinition

import (
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

func volumeRoutes() []route.Route {
	return []route.Route{
		route.Read("GET /v1/resource-definitions/{resource}/volume-definitions", listVolumes, route.Spec{
			Name: "VolumeDefinition.List", Access: authz.Readers, Query: "offset limit",
			Summary: "List the volume definitions of a resource.",
		}),
		route.Read("GET /v1/resource-definitions/{resource}/volume-definitions/{volume_number}", getVolume, route.Spec{
			Access:  authz.Readers,
			Summary: "Get a volume definition.",
		}),
		route.Write("POST /v1/resource-definitions/{resource}/volume-definitions", CreateVolume, route.Spec{
			Name: "VolumeDefinition.Create", Access: authz.Tenants,
			Mask:    v1.MaskVolumeDefinition | v1.MaskCreate,
			Summary: "Add a volume to a resource.",
		}),
		route.Write("PUT /v1/resource-definitions/{resource}/volume-definitions/{volume_number}",
			modifyVolume, route.Spec{
				Access: authz.Tenants, Mask: v1.MaskVolumeDefinition | v1.MaskModify, ShouldDelay: growsDuringResync,
				Summary: "Resize a volume or change its properties.",
			}),
		route.Write("PUT /v1/resource-definitions/{resource}/volume-definitions/{volume_number}/encryption-passphrase",
			modifyPassphrase, route.Spec{
				Access: authz.Tenants, Mask: v1.MaskVolumeDefinition | v1.MaskModify,
				Summary: "Change the passphrase of an encrypted volume.",
			}),
		route.Command("DELETE /v1/resource-definitions/{resource}/volume-definitions/{volume_number}",
			removeVolume, route.Spec{
				Access: authz.Tenants, Mask: v1.MaskVolumeDefinition | v1.MaskDelete,
				Summary: "Delete a volume and its data.",
			}),
		route.Read("GET /v1/resource-definitions/{resource}/volume-definitions/properties/info",
			route.PropertyInfoReader(prop.VolumeDefinition), route.Spec{
				Name: "VolumeDefinition.PropertiesInfo", Access: authz.Readers,
				Summary: "Describe the properties of volume definitions.",
			}),
	}
}

func listVolumes(w *model.World, r *route.Request) ([]v1.VolumeDefinition, error) {
	d, err := apicall.FindDefinition(w, r.Param("resource"))
	if err != nil {
		return nil, err
	}
	out := []v1.VolumeDefinition{}
	for _, v := range d.Volumes {
		out = append(out, render.VolumeDefinition(d, v))
	}
	return route.Page(r, out), nil
}

func findVolume(w *model.World, r *route.Request) (*model.Definition, model.VolumeDefinition, error) {
	d, err := apicall.FindDefinition(w, r.Param("resource"))
	if err != nil {
		return nil, model.VolumeDefinition{}, err
	}
	nr, err := strconv.Atoi(r.Param("volume_number"))
	if err != nil {
		return nil, model.VolumeDefinition{}, apierror.New(v1.FailInvalidVolumeNumber,
			"'%s' is not a valid volume number.", r.Param("volume_number")).
			Because("a volume number must be an integer").Fix("Use a number from 0 to 65534.")
	}
	if f := name.CheckVolumeNumber(nr); f != nil {
		return nil, model.VolumeDefinition{}, f
	}
	if v, ok := d.Volume(nr); ok {
		return d, v, nil
	}
	return nil, model.VolumeDefinition{}, apicall.NotFound(v1.FailNotFoundVolumeDefinition,
		describe.VolumeDefinitionName(d.Name, nr), "RscDfn", d.Name, "VlmNr", strconv.Itoa(nr))
}

func getVolume(w *model.World, r *route.Request) (v1.VolumeDefinition, error) {
	d, v, err := findVolume(w, r)
	if err != nil {
		return v1.VolumeDefinition{}, err
	}
	return render.VolumeDefinition(d, v), nil
}

// CreateVolume creates a volume definition and adds the volume to all existing replicas.
func CreateVolume(tx *model.Tx, r *route.Request, in *v1.VolumeDefinitionCreate) ([]v1.ApiCallRc, error) {
	if in.VolumeDefinition == nil {
		return nil, apierror.New(v1.FailInvalidRequest, "The volume definition is missing.").
			Because("field 'volume_definition' is required").Fix(`Send {"volume_definition":{"size_kib":…}}.`)
	}
	vd := in.VolumeDefinition
	spec := definition.VolumeSpec{
		SizeKiB:    vd.SizeKiB,
		Props:      vd.Props,
		Gross:      definition.HasFlag(vd.Flags, "GROSS_SIZE"),
		Encrypted:  definition.HasFlag(vd.Flags, "ENCRYPTED"),
		Passphrase: in.Passphrase,
	}
	if vd.VolumeNumber != nil {
		n := int(*vd.VolumeNumber)
		spec.Number = &n
	}
	if in.DRBDMinorNumber != nil {
		n := int(*in.DRBDMinorNumber)
		if f := name.CheckMinor(n); f != nil {
			return nil, f
		}
		spec.Minor = &n
	}
	if err := definition.CheckSize(vd.SizeKiB); err != nil {
		return nil, err
	}
	if err := placement.CheckSpaceForNewVolume(tx.World, r.Param("resource"), vd.SizeKiB, vd.Props); err != nil {
		return nil, err
	}
	spec.PoolOn = func(node string) string {
		d, _ := tx.Definitions.Get(r.Param("resource"))
		return placement.FallbackPool(tx.World, d, node, replica.Stack(tx.World, d, nil))
	}
	v, err := definition.CreateVolume(tx, r.Param("resource"), spec)
	if err != nil {
		return nil, err
	}
	d, _ := tx.Definitions.Get(r.Param("resource"))
	rcs := []v1.ApiCallRc{
		apicall.Created(describe.VolumeDefinitionName(d.Name, v.Number), v.UUID, "RscDfn", d.Name, "VlmNr",
			strconv.Itoa(v.Number)),
	}
	if desired.SyncsAddedVolume(tx.World, d.Name, v.Number) {
		rcs = append(rcs, v1.ApiCallRc{RetCode: v1.MaskWarn,
			Message: "Resource '" + d.Name + "' cannot fail over until the initial sync of the new volume has ended.",
			Cause:   "'DrbdOptions/ForceInitialSync' is set, or was set when the resource was created."})
	}
	return rcs, nil
}

func modifyVolume(tx *model.Tx, r *route.Request, in *v1.VolumeDefinitionModify) ([]v1.ApiCallRc, error) {
	d, v, err := findVolume(tx.World, r)
	if err != nil {
		return nil, err
	}
	if err := checkExpectedSize(d, v, in.ExpectedSizeKiB); err != nil {
		return nil, err
	}
	if in.SizeKiB != nil && *in.SizeKiB == v.SizeKiB {
		// The request changes no instruction, but an earlier one for this size may not have taken effect.
		r.AwaitReplicas = append(r.AwaitReplicas, disksThatMayBeSmaller(tx.World, d, v)...)
	}
	return ModifyVolume(tx, d, v, in)
}

// ModifyVolume changes the properties, flags or size of a volume definition.
func ModifyVolume(
	tx *model.Tx, d *model.Definition, v model.VolumeDefinition, in *v1.VolumeDefinitionModify,
) ([]v1.ApiCallRc, error) {
	props, msgs, err := apicall.ModifyProps(prop.VolumeDefinition, v.Props, in.OverrideProps, in.DeleteProps,
		in.DeleteNamespaces)
	if err != nil {
		return nil, err
	}
	v.Props = props
	gross := v.Gross
	if err := setVolumeFlags(&v, in.Flags); err != nil {
		return nil, err
	}
	if v.Gross != gross {
		if err := changeGross(tx.World, d, &v); err != nil {
			return nil, err
		}
	}
	if in.SizeKiB != nil && (*in.SizeKiB != 0 || len(in.OverrideProps) == 0) {
		rcs, err := resize(tx.World, d, &v, *in.SizeKiB)
		if err != nil {
			return nil, err
		}
		msgs = append(msgs, rcs...)
	}
	next := *d
	next.Volumes = slices.Clone(d.Volumes)
	for i := range next.Volumes {
		if next.Volumes[i].Number == v.Number {
			next.Volumes[i] = v
		}
	}
	tx.PutDefinition(&next)
	return append(msgs, apicall.Modified(describe.VolumeDefinitionName(d.Name, v.Number), v.UUID, "RscDfn", d.Name,
		"VlmNr", strconv.Itoa(v.Number))), nil
}

func setVolumeFlags(v *model.VolumeDefinition, flags []string) error {
	for _, f := range flags {
		switch strings.ToUpper(f) {
		case "GROSS_SIZE":
			v.Gross = true
		case "-GROSS_SIZE":
			v.Gross = false
		default:
			return apierror.New(v1.FailInvalidRequest, "Flag '%s' of a volume definition cannot be changed.", f).
				Because("field 'flags' accepts only GROSS_SIZE and -GROSS_SIZE").Fix("Omit the flag.")
		}
	}
	return nil
}

// resize changes the desired size of a volume. Growth is checked against the storage pool of every replica,
// and a volume that has replicas is never shrunk.
func resize(w *model.World, d *model.Definition, v *model.VolumeDefinition, kib int64) ([]v1.ApiCallRc, error) {
	if err := definition.CheckSize(kib); err != nil {
		return nil, err
	}
	if v.Deleting != nil || d.Deleting != nil {
		return nil, apierror.New(v1.FailInUse, "The %s is being deleted.",
			describe.VolumeDefinitionName(d.Name, v.Number)).
			Because("its size can no longer be changed").
			Fix("Create a new volume with the required size.").Ref("RscDfn", d.Name)
	}
	switch {
	case kib == v.SizeKiB:
		return []v1.ApiCallRc{{RetCode: v1.WarnVolumeDefinitionResizeSameSize,
			Message: "The " + describe.VolumeDefinitionName(d.Name, v.Number) + " already has that size."}}, nil
	case kib < v.SizeKiB && !hasReplicas(w, d.Name):
		v.SizeKiB = kib // no replica exists that could hold data
		return nil, nil
	case kib < v.SizeKiB:
		return nil, apierror.New(v1.FailInvalidVolumeSize, "Cannot shrink the %s.",
			describe.VolumeDefinitionName(d.Name, v.Number)).
			Because("it has %d KiB and %d KiB were requested; the end of a volume may contain data", v.SizeKiB, kib).
			Fix("Create a smaller volume and copy the data.")
	}
	if err := placement.CheckSpaceToGrow(w, d, v.Number, kib-v.SizeKiB); err != nil {
		return nil, err
	}
	if err := checkResizable(w, d, *v); err != nil {
		return nil, err
	}
	startResize(w, d, v)
	v.SizeKiB = kib
	return nil, nil
}

// hasReplicas reports whether a resource definition has replicas, including those that are being deleted.
func hasReplicas(w *model.World, definition string) bool {
	for range w.Resources.Under(definition) {
		return true
	}
	return false
}

func removeVolume(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	d, v, err := findVolume(tx.World, r)
	if f, ok := apierror.As(err); ok && f.Code == v1.FailNotFoundVolumeDefinition {
		return []v1.ApiCallRc{
			apicall.NothingToDelete("volume definition", "RscDfn", r.Param("resource"), "VlmNr",
				r.Param("volume_number")),
		}, nil
	}
	if err != nil {
		return nil, err
	}
	return RemoveVolume(tx, d, v)
}

// RemoveVolume marks a volume definition for deletion.
func RemoveVolume(tx *model.Tx, d *model.Definition, v model.VolumeDefinition) ([]v1.ApiCallRc, error) {
	for res := range tx.Resources.Under(d.Name) {
		if isInUseOnline(tx.World, res) {
			return nil, apierror.New(v1.FailInUse, "Resource '%s' on node '%s' is in use.", d.Name, res.Node).
				Because("its device is open").
				Fix("Unmount it or stop the application that uses it.").Ref("RscDfn", d.Name).Ref("Node", res.Node)
		}
	}
	mayHaveData := v.Deleting == nil && (v.Initialized || !replica.IsReplicated(d))
	if b := replica.OfflineWriter(tx.World, d.Name); b != nil && mayHaveData {
		return nil, apierror.New(v1.FailNotConnected, "Cannot delete volume %d of resource '%s'.", v.Number, d.Name).
			Because("%s", b.Cause).Fix("%s", b.Correction).Ref("RscDfn", d.Name)
	}
	now := tx.Now
	next := *d
	next.Volumes = slices.Clone(d.Volumes)
	for i := range next.Volumes {
		if next.Volumes[i].Number == v.Number && next.Volumes[i].Deleting == nil {
			next.Volumes[i].Deleting = &now
		}
	}
	tx.PutDefinition(&next)
	return []v1.ApiCallRc{
		apicall.Deleted(describe.VolumeDefinitionName(d.Name, v.Number), v.UUID, "RscDfn", d.Name, "VlmNr",
			strconv.Itoa(v.Number)),
	}, nil
}
