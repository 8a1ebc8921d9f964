package resource

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// convertExistingDiskless handles a create request for a node that already has a diskless replica. A tiebreaker
// becomes a regular diskless replica, and a disk is added if the request asks for one. It reports whether it
// handled the request.
func convertExistingDiskless(tx *model.Tx, d *model.Definition, spec replica.Spec) ([]v1.ApiCallRc, bool, error) {
	res, ok := tx.Resources.Get(d.Name, spec.Node)
	if !ok || !isDisklessDRBD(res) {
		return nil, false, nil
	}
	diskful := spec.Diskless == model.Diskful
	if !diskful && (res.Diskless != model.Tiebreaker || spec.Diskless == model.Tiebreaker) {
		return nil, false, nil
	}
	_, message := drbd.CreateOnTiebreaker(d.Name, res.Node, diskful)
	if diskful {
		pool := spec.Pool
		if pool == "" {
			pool = spec.Props[replica.KeyPool]
		}
		rcs, err := placement.AddDisk(tx, d, res, replica.Disk{Pool: pool, By: replica.ByUser})
		return rcs, true, err
	}
	next := *res
	next.Diskless = model.DRBDDiskless
	tx.PutResource(&next)
	if err := setClient(tx, &next, spec.DRBD.Client); err != nil {
		return nil, true, err
	}
	return []v1.ApiCallRc{{
		RetCode: v1.Modified,
		Message: message,
		ObjRefs: map[string]string{"RscDfn": d.Name, "Node": res.Node, "UUID": res.UUID},
	}}, true, nil
}

// applyTiebreakerChoice updates the automatic tiebreaker setting when a user deletes a replica. Deleting a
// tiebreaker without keep_tiebreaker disables automatic tiebreakers. It reports whether the replica is kept.
func applyTiebreakerChoice(tx *model.Tx, d *model.Definition, res *model.Resource, keep bool) ([]v1.ApiCallRc, bool) {
	if !replica.IsReplicated(d) || (!keep && res.Diskless != model.Tiebreaker) {
		return nil, false
	}
	decision := drbd.DeleteTiebreaker(d.Name, res.Node, keep)
	value := "False"
	if decision.AutoTiebreaker {
		value = "True"
	}
	var out []v1.ApiCallRc
	if d.Props[replica.KeyTiebreaker] != value {
		next := *d
		next.Props = replica.WithProp(d.Props, replica.KeyTiebreaker, value)
		tx.PutDefinition(&next)
		out = append(out, v1.ApiCallRc{
			RetCode: v1.InfoPropSet | v1.MaskResourceDefinition | v1.MaskModify,
			Message: "Property '" + replica.KeyTiebreaker + "' of resource definition '" + d.Name + "' is set to " +
				value + ".",
			Cause:   decision.Reason,
			ObjRefs: map[string]string{"RscDfn": d.Name},
		})
	}
	if decision.Keep && res.Diskless == model.Tiebreaker {
		return append(out, v1.ApiCallRc{
			RetCode: v1.InfoNoop,
			Message: "The " + describe.ResourceName(d.Name, res.Node) + " is kept as a tiebreaker.",
			ObjRefs: map[string]string{"RscDfn": d.Name, "Node": res.Node},
		}), true
	}
	return out, false
}
