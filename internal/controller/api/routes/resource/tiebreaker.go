package resource

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// onDiskless answers a request for a replica where there is one without a disk: a
// tiebreaker loses its mark, and a disk is made if one is asked for. It tells whether
// it was its matter.
func onDiskless(tx *model.Tx, d *model.Definition, nr replica.Spec) ([]v1.ApiCallRc, bool, error) {
	res, ok := tx.Resources.Get(d.Name, nr.Node)
	if !ok || res.Deleting != nil || res.Diskless == model.Diskful || !model.HasLayer(res.Stack, v1.LayerTypeDrbd) {
		return nil, false, nil
	}
	diskful := nr.Diskless == model.Diskful
	if !diskful && (res.Diskless != model.Tiebreaker || nr.Diskless == model.Tiebreaker) {
		return nil, false, nil
	}
	_, why := drbd.CreateOnTiebreaker(d.Name, res.Node, diskful)
	if diskful {
		pool := nr.Pool
		if pool == "" {
			pool = nr.Props[replica.KeyPool]
		}
		rcs, err := placement.AddDisk(tx, d, res, replica.Disk{Pool: pool, By: replica.ByUser})
		return rcs, true, err
	}
	next := *res
	next.Diskless = model.DRBDDiskless
	tx.PutResource(&next)
	return []v1.ApiCallRc{{RetCode: v1.Modified, Message: why, ObjRefs: map[string]string{"RscDfn": d.Name, "Node": res.Node, "UUID": res.UUID}}}, true, nil
}

// dropTiebreaker notes what the deletion of a replica by a user means for tiebreakers:
// without keep_tiebreaker, deleting one means that there shall be none. It tells
// whether the replica stays.
func dropTiebreaker(tx *model.Tx, d *model.Definition, res *model.Resource, keep bool) ([]v1.ApiCallRc, bool) {
	if !replica.IsReplicated(d) || !keep && res.Diskless != model.Tiebreaker {
		return nil, false
	}
	got := drbd.DeleteTiebreaker(d.Name, res.Node, keep)
	value := "False"
	if got.AutoTiebreaker {
		value = "True"
	}
	var out []v1.ApiCallRc
	if d.Props[replica.KeyTiebreaker] != value {
		next := *d
		next.Props = replica.WithProp(d.Props, replica.KeyTiebreaker, value)
		tx.PutDefinition(&next)
		out = append(out, v1.ApiCallRc{RetCode: v1.InfoPropSet | v1.MaskResourceDefinition | v1.MaskModify,
			Message: "Property '" + replica.KeyTiebreaker + "' of resource definition '" + d.Name + "' is set to " + value + ".",
			Cause:   got.Reason, ObjRefs: map[string]string{"RscDfn": d.Name}})
	}
	if got.Keep && res.Diskless == model.Tiebreaker {
		return append(out, v1.ApiCallRc{RetCode: v1.InfoNoop, Message: "The " + describe.ResourceName(d.Name, res.Node) + " is kept as tiebreaker.",
			ObjRefs: map[string]string{"RscDfn": d.Name, "Node": res.Node}}), true
	}
	return out, false
}
