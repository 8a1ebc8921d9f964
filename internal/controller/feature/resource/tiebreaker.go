package resource

import (
	"cmp"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// convertExisting handles a create request for a node whose replica is or is becoming diskless. A tiebreaker
// becomes a regular diskless replica, and a disk is added if the request asks for one; layers is the layer list of
// the request. It reports whether it handled the request.
func convertExisting(
	tx *model.Tx, d *model.Definition, spec replica.Spec, layers []v1.LayerType,
) ([]v1.ApiCallRc, bool, error) {
	res, ok := tx.Resources.Get(d.Name, spec.Node)
	if !ok || res.Deleting != nil {
		return nil, false, nil
	}
	addsDisk := spec.Diskless == model.Diskful && (isDisklessDRBD(res) || replica.IsRemovingDisk(res))
	replacesTiebreaker := res.Diskless == model.Tiebreaker && spec.Diskless != model.Tiebreaker
	if !addsDisk && !replacesTiebreaker {
		return nil, false, nil
	}
	res = applyToExisting(tx, res, spec)
	if addsDisk {
		disk := replica.Disk{Pool: cmp.Or(spec.Pool, spec.Props[replica.KeyPool]), By: replica.ByUser}
		rcs, err := addDisk(tx, d, res, disk, layers)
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
		Message: "The tiebreaker of resource '" + d.Name + "' on node '" + res.Node +
			"' becomes an ordinary diskless replica.",
		ObjRefs: map[string]string{"RscDfn": d.Name, "Node": res.Node, "UUID": res.UUID},
	}}, true, nil
}

// applyToExisting stores the properties of a create request in an existing replica, and warns about the settings
// that only a new replica can get.
func applyToExisting(tx *model.Tx, res *model.Resource, spec replica.Spec) *model.Resource {
	if spec.Inactive != res.Inactive || spec.DRBD.NodeID != nil || len(spec.DRBD.Ports) > 0 {
		tx.Note(v1.ApiCallRc{RetCode: v1.WarnNoEffect,
			Message:    "The requested node ID, ports or inactive state were not applied.",
			Cause:      "The " + describe.ResourceName(res.Definition, res.Node) + " already exists.",
			Correction: "Use 'resource activate' or 'deactivate', or delete the replica before you create it."})
	}
	next := *res
	for key, value := range spec.Props {
		if key != replica.KeyPool { // the pool is checked and stored when a disk is added
			next.Props = replica.WithProp(next.Props, key, value)
		}
	}
	tx.PutResource(&next)
	return &next
}

// applyTiebreakerChoice updates the automatic tiebreaker setting when a user deletes a replica. Deleting a
// working tiebreaker without keep_tiebreaker disables automatic tiebreakers. It reports whether the replica is kept.
func applyTiebreakerChoice(tx *model.Tx, d *model.Definition, res *model.Resource, keep bool) ([]v1.ApiCallRc, bool) {
	// Removing a tiebreaker that is out of service is no decision against its replacement.
	isInService := res.Diskless == model.Tiebreaker && !res.Inactive && tx.Online(res.Node)
	if !replica.IsReplicated(d) || (!keep && !isInService) {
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
