package storagepool

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/recovery"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func listOrphans(w *model.World, r *routes.Request) (any, error) {
	nodes, pools := routes.NameFilter(r, "nodes"), routes.NameFilter(r, "storage_pools")
	out := []v1.Orphan{}
	for p := range w.Pools.All {
		if nodes.Has(p.Node) && pools.Has(p.Name) {
			out = append(out, recovery.Orphans(w, p.Node, p.Name)...)
		}
	}
	return routes.Page(r, out), nil
}

func importOrphan(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	p, err := find(tx.World, r)
	if err != nil {
		return nil, err
	}
	return recovery.Import(tx, p, r.Param("resource"), r.Body.(*v1.OrphanImport).ResourceGroup)
}
