package lvm

import (
	"cmp"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// noteGrownSize is the size with which the thin pool would fill its volume group. It is missing if the pool does.
const noteGrownSize = "grown size"

// grownSizeKiB returns the size at which a thin pool leaves 1% of its group free, as a new pool does. It returns 0 if
// there is little to gain, so that a repeated request changes nothing.
func grownSizeKiB(g volumeGroup, pool lvRow) int64 {
	reserve, extent := int64(g.Size)/100, int64(g.Extent)
	gain := int64(g.Free) - reserve
	if extent <= 0 || gain < max(reserve, 4*extent) {
		return 0
	}
	return (int64(pool.Size) + gain - gain%extent) / 1024
}

// PlanExtension adds the devices to the volume group, and in the next round grows the thin pool. That depends only on
// the group's free space, so an interrupted extension resumes. A thin pool of a given size keeps it.
func (*Provider) PlanExtension(
	want provider.DevicePool, added []string, have provider.DevicePoolState,
) ([]provider.Step, error) {
	args, err := parsePoolArgs(want)
	if err != nil {
		return nil, err
	}
	b := poolNames(want.Kind, want.Name)
	if have.Notes[noteRAID] != "" && len(added) > 0 {
		return nil, extensionOfRAIDError(b)
	}
	if have.Notes[noteVDO] != "" && len(added) > 0 {
		return nil, apierror.New(v1.FailInvalidRequest, "cannot add devices to volume group %s", b.vg).
			Because("its thin pool is on VDO").
			Fix("Run vgextend and 'lvextend --extents +90%%FREE %s' on the node.", b.qualifiedName(vdoPoolName(b)))
	}
	err = cmp.Or(checkSameRAID(args.raid, have, b), checkSameVDO(args.vdo, have, b))
	if err != nil || args.raid.isSet() || args.vdo.isSet() {
		return nil, err
	}
	// The free space of another group, or of a pool with a layout, may be meant for something else.
	grows := have.Owned && !args.lv.Has("--extents", "--size", "--mirrors", "--stripes", "--type")
	switch {
	case len(added) > 0 && b.thinPool != "" && !grows:
		return nil, apierror.New(v1.FailInvalidRequest, "cannot extend thin pool %s", b.qualifiedName(b.thinPool)).
			Because("Holdfast has not created it, or its arguments specify a size or a layout").
			Fix("Run vgextend and lvextend on the node, or create another pool from the new devices.")
	case len(added) > 0:
		argv := slices.Concat([]string{"-qq"}, args.pv.Args(), []string{b.vg}, added)
		return []provider.Step{newStep(provider.EffectModify, "extend volume group "+b.vg,
			command("vgextend", argv...))}, nil
	case grows && have.Notes[noteGrownSize] != "":
		// LVM would otherwise demand as many new devices as the pool has stripes.
		name := b.qualifiedName(b.thinPool)
		return []provider.Step{newStep(provider.EffectModify, "extend thin pool "+name,
			command("lvextend", "--stripes", "1", "--size", have.Notes[noteGrownSize], name))}, nil
	}
	return nil, nil
}
