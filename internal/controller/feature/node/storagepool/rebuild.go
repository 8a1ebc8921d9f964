package storagepool

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/redundancy"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// MoveRoutes returns the endpoints that move and rebuild the disks in storage pools.
func MoveRoutes() []route.Route {
	const pool, resource = "/nodes/{node}/storage-pools/{storagepool}", "/resource-definitions/{resource}"
	out := []route.Route{
		{Path: pool + "/drain", Mask: v1.MaskStoragePool, Body: route.New[v1.MoveRequest], Write: redundancy.DrainPool},
		{Path: pool + "/rebuild", Mask: v1.MaskStoragePool, Body: route.New[v1.RebuildRequest], Write: rebuild},
		{Path: "/actions/rebalance", Mask: v1.MaskStoragePool, Body: route.New[v1.RebalanceRequest], Write: redundancy.RebalancePools},
		{Path: resource + "/move", Mask: v1.MaskResource, Body: route.New[v1.MoveRequest], Write: redundancy.MoveDisks},
		{Path: resource + "/resources/{node}/move", Mask: v1.MaskResource, Body: route.New[v1.MoveRequest],
			Write: redundancy.MoveDisks},
	}
	for i := range out {
		out[i].Method, out[i].BodyOptional, out[i].NoWait = "POST", true, true
		out[i].Mask |= v1.MaskModify
	}
	return out
}

func rebuild(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	p, err := route.FindPool(tx.World, r)
	if err != nil {
		return nil, err
	}
	if backing := r.Body.(*v1.RebuildRequest).Backing; backing != "" {
		if err := replaceBacking(tx, p, backing); err != nil {
			return nil, err
		}
	}
	return redundancy.Rebuild(tx, p)
}

func replaceBacking(tx *model.Tx, p *model.Pool, backing string) error {
	if err := checkBacking(p.Kind, backing); err != nil {
		return err
	}
	isSameName := capability.Of(p.Kind).SameBacking(p.Props[model.KeyPoolBacking], backing)
	if isSameName && p.Props[model.KeyPoolIdentity] == "" {
		return nil // the pool already accepts any storage with that name
	}
	if !isSameName {
		if err := checkBackingUnused(tx.World, p.Node, p.Kind, backing); err != nil {
			return err
		}
	}
	next := *p
	next.Props = replica.WithProp(p.Props, model.KeyPoolIdentity, "")
	next.Props[model.KeyPoolBacking] = backing
	tx.PutPool(&next)
	return redundancy.AbandonStorage(tx, p)
}
