package redundancy

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func DrainPool(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	p, err := route.FindPool(tx.World, r)
	if err != nil {
		return nil, err
	}
	return Drain(tx, p, *r.Body.(*v1.MoveRequest))
}

func RebalancePools(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	return Rebalance(tx, r.Body.(*v1.RebalanceRequest).StoragePool)
}

func MoveDisks(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	d, err := apicall.FindDefinition(tx.World, r.Param("resource"))
	if err != nil {
		return nil, err
	}
	return Move(tx, d, r.Param("node"), *r.Body.(*v1.MoveRequest))
}
