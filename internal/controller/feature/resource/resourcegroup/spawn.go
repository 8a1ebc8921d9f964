package resourcegroup

import (
	"strconv"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/redundancy"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// spawn creates a resource definition with its volumes and replicas. Errors carry the resource group mask,
// because clients compare the complete return code.
func spawn(tx *model.Tx, r *route.Request, in *v1.ResourceGroupSpawn) ([]v1.ApiCallRc, error) {
	out, err := spawnResource(tx, r, in)
	if f, ok := apierror.As(err); ok {
		f.Code = f.Code.With(v1.MaskCreate, v1.MaskResourceGroup)
	}
	return out, err
}

func spawnResource(tx *model.Tx, r *route.Request, in *v1.ResourceGroupSpawn) ([]v1.ApiCallRc, error) {
	g, err := Find(tx.World, r.Param("resource_group"))
	if err != nil {
		return nil, err
	}
	if err := checkSpawn(g, in); err != nil {
		return nil, err
	}
	filter, err := placement.Overlay(g.Filter, in.SelectFilter)
	if err != nil {
		return nil, err
	}
	if err := placement.CheckFilter(&filter); err != nil {
		return nil, err
	}
	d, err := spawnDefinition(tx, g, in, filter)
	if err != nil {
		return nil, err
	}
	out := []v1.ApiCallRc{apicall.Created(describe.DefinitionName(d.Name), d.UUID, "RscDfn", d.Name, "RscGrp", g.Name)}
	for i, size := range in.VolumeSizes {
		vd, err := spawnVolume(tx, d, g, in, i, size)
		if err != nil {
			return nil, err
		}
		out = append(out, apicall.Created(describe.VolumeDefinitionName(d.Name, vd.Number), vd.UUID, "RscDfn", d.Name,
			"VlmNr", strconv.Itoa(vd.Number)))
	}
	if in.DefinitionsOnly || (filter.PlaceCount == nil && filter.AdditionalPlaceCount == nil) {
		return append(out, apicall.Info(v1.InfoNoResourceSpawned,
			"Resource definition '"+d.Name+"' was created without resources.")), nil
	}
	placed, err := placement.Autoplace(tx, &r.Placements, d.Name, in.SelectFilter, nil)
	if err != nil {
		// A failed placement leaves nothing behind, because the entire transaction is discarded.
		return nil, err
	}
	redundancy.RecordRequest(tx, d.Name, placement.StatedCount(in.SelectFilter))
	return append(append(out, placed...), placement.UnknownPoolWarnings(tx.World, &filter)...), nil
}

func checkSpawn(g *model.Group, in *v1.ResourceGroupSpawn) error {
	if len(g.Volumes) > 0 && len(in.VolumeSizes) != len(g.Volumes) && !in.Partial {
		return apierror.New(v1.FailInvalidVolumeSizes,
			"The number of volume sizes is %d, but resource group '%s' needs %d.",
			len(in.VolumeSizes), g.Name, len(g.Volumes)).
			Because("field 'volume_sizes' must have one size for each volume group").
			Fix("Specify a size, such as 10G, for each volume, or request a partial spawn.").Ref("RscGrp", g.Name)
	}
	if n := len(in.VolumePassphrases); n > 0 && n != len(in.VolumeSizes) {
		return apierror.New(v1.FailInvalidRequest, "%d passphrases were given for %d volumes.", n, len(in.VolumeSizes)).
			Because("field 'volume_passphrases' must have one entry for each volume").
			Fix("Specify one passphrase for each volume.")
	}
	return nil
}

func spawnDefinition(
	tx *model.Tx, g *model.Group, in *v1.ResourceGroupSpawn, filter v1.AutoSelectFilter,
) (*model.Definition, error) {
	peers := 0
	if in.PeerSlots != nil {
		peers = int(*in.PeerSlots)
	}
	var stack []v1.LayerType
	for _, l := range filter.LayerStack {
		var t v1.LayerType
		if err := t.UnmarshalText([]byte(l)); err != nil {
			return nil, err
		}
		stack = append(stack, t)
	}
	d, _, err := definition.Create(tx, definition.Spec{
		Name:         in.ResourceDefinitionName,
		ExternalName: in.ResourceDefinitionExternalName,
		Group:        g.Name,
		Props:        in.ResourceDefinitionProps,
		Stack:        stack,
		PeerSlots:    peers,
	})
	return d, err
}

func spawnVolume(
	tx *model.Tx, d *model.Definition, g *model.Group, in *v1.ResourceGroupSpawn, i int, size int64,
) (*model.VolumeDefinition, error) {
	spec := definition.VolumeSpec{SizeKiB: size}
	if i < len(g.Volumes) {
		spec.Number, spec.Gross = &g.Volumes[i].Number, g.Volumes[i].Gross
	}
	if i < len(in.VolumePassphrases) {
		spec.Passphrase = in.VolumePassphrases[i]
	}
	return definition.CreateVolume(tx, d.Name, spec)
}
