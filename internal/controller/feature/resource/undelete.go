package resource

import (
	"cmp"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// applyToUndeleted applies a create request to a replica whose deletion the request has just canceled; layers is
// the layer list of the request. It fails if the request asks for another disk than the one that may still exist.
func applyToUndeleted(tx *model.Tx, spec replica.Spec, layers []v1.LayerType) ([]v1.ApiCallRc, error) {
	d, _ := tx.Definitions.Get(spec.Definition)
	if rcs, handled, err := convertExisting(tx, d, spec, layers); handled {
		return rcs, err
	}
	res, _ := tx.Resources.Get(d.Name, spec.Node)
	res = applyToExisting(tx, res, spec)
	switch {
	case res.Diskless == model.Tiebreaker:
		return nil, nil
	case res.Diskless != model.Diskful:
		return nil, setClient(tx, res, spec.DRBD.Client)
	case spec.Diskless != model.Diskful:
		return []v1.ApiCallRc{{
			RetCode:    v1.WarnNoEffect,
			Message:    "The " + describe.ResourceName(d.Name, res.Node) + " keeps its disk.",
			Cause:      "The request canceled the deletion of a diskful replica.",
			Correction: "Remove the disk with 'resource toggle-disk " + res.Node + " " + d.Name + " --diskless'.",
		}}, nil
	case len(layers) > 0 && !slices.Equal(layers, res.Stack):
		return nil, otherDiskError(res).Because("it has the layers %v, but the request specifies %v", res.Stack, layers)
	}
	pool := cmp.Or(spec.Pool, spec.Props[replica.KeyPool])
	if checkSamePool(tx.World, d, res, pool) != nil {
		return nil, otherDiskError(res).Because("its disk is not in the requested storage pool '%s'", pool)
	}
	return nil, nil
}

func otherDiskError(res *model.Resource) *apierror.Error {
	return apierror.New(v1.FailInUse, "Resource '%s' on node '%s' is still being deleted.", res.Definition, res.Node).
		Fix("Repeat the command when the deletion has completed; 'explain resource %s' shows what it is waiting for. "+
			"To cancel the deletion instead, omit the layer list and the storage pool.", res.Definition).
		Ref("RscDfn", res.Definition).Ref("Node", res.Node)
}
