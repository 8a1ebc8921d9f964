package recovery

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func ListOrphans(w *model.World, r *route.Request) (any, error) {
	nodes, pools := route.NameFilter(r, "nodes"), route.NameFilter(r, "storage_pools")
	out := []v1.Orphan{}
	for p := range w.Pools.All {
		if nodes.Has(p.Node) && pools.Has(p.Name) {
			out = append(out, Orphans(w, p.Node, p.Name)...)
		}
	}
	return route.Page(r, out), nil
}

func ImportOrphan(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	p, err := route.FindPool(tx.World, r)
	if err != nil {
		return nil, err
	}
	return Import(tx, p, r.Param("resource"), r.Body.(*v1.OrphanImport).ResourceGroup)
}
