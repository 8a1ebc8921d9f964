package redundancy

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func routes() []route.Route {
	return []route.Route{
		route.Write("POST /v1/nodes/{node}/storage-pools/{storagepool}/drain", drainPool, route.Spec{
			Name: "Move.Drain", Access: authz.Administrators, Mask: v1.MaskStoragePool | v1.MaskModify,
			BodyOptional: true, NoWait: true,
			Summary: "Start to move all replicas and snapshots off a storage pool.",
		}),
		route.Write("POST /v1/actions/rebalance", rebalancePools, route.Spec{
			Name: "Move.Rebalance", Access: authz.Operators, Mask: v1.MaskStoragePool | v1.MaskModify,
			BodyOptional: true, NoWait: true,
			Summary: "Start to even out the usage of the storage pools.",
		}),
		route.Write("POST /v1/resource-definitions/{resource}/move", moveDisks, route.Spec{
			Access: authz.Operators, Mask: v1.MaskResource | v1.MaskModify, BodyOptional: true, NoWait: true,
			Summary: "Start to move the disks of a resource to other storage pools.",
		}),
		route.Write("POST /v1/resource-definitions/{resource}/resources/{node}/move", moveDisks, route.Spec{
			Access: authz.Operators, Mask: v1.MaskResource | v1.MaskModify, BodyOptional: true, NoWait: true,
			Summary: "Start to move the disk of one replica.",
		}),
	}
}

func drainPool(tx *model.Tx, r *route.Request, in *v1.MoveRequest) ([]v1.ApiCallRc, error) {
	p, err := route.FindPool(tx.World, r)
	if err != nil {
		return nil, err
	}
	return Drain(tx, p, *in)
}

func rebalancePools(tx *model.Tx, _ *route.Request, in *v1.RebalanceRequest) ([]v1.ApiCallRc, error) {
	return Rebalance(tx, in.StoragePool)
}

func moveDisks(tx *model.Tx, r *route.Request, in *v1.MoveRequest) ([]v1.ApiCallRc, error) {
	d, err := apicall.FindDefinition(tx.World, r.Param("resource"))
	if err != nil {
		return nil, err
	}
	return Move(tx, d, r.Param("node"), *in)
}
