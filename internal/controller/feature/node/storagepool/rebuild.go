package storagepool

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/redundancy"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func rebuild(tx *model.Tx, r *route.Request, in *v1.RebuildRequest) ([]v1.ApiCallRc, error) {
	p, err := route.FindPool(tx.World, r)
	if err != nil {
		return nil, err
	}
	if backing := in.Backing; backing != "" {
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
