package recovery

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func routes() []route.Route {
	return []route.Route{
		route.Read("GET /v1/view/orphans", listOrphans, route.Spec{
			Access: authz.Readers, Query: "nodes storage_pools offset limit",
			Summary: "List the volumes in storage pools that belong to no replica.",
		}),
		route.Write("POST /v1/nodes/{node}/storage-pools/{storagepool}/orphans/{resource}/import",
			importOrphan, route.Spec{
				Name: "StoragePool.ImportOrphan", Access: authz.Administrators, Status: 201,
				Mask: v1.MaskResource | v1.MaskCreate, BodyOptional: true,
				Summary: "Create a resource from orphans.",
			}),
	}
}

func listOrphans(w *model.World, r *route.Request) ([]v1.Orphan, error) {
	nodes, pools := route.NameFilter(r, "nodes"), route.NameFilter(r, "storage_pools")
	out := []v1.Orphan{}
	for p := range w.Pools.All {
		if nodes.Has(p.Node) && pools.Has(p.Name) {
			out = append(out, Orphans(w, p.Node, p.Name)...)
		}
	}
	return route.Page(r, out), nil
}

func importOrphan(tx *model.Tx, r *route.Request, in *v1.OrphanImport) ([]v1.ApiCallRc, error) {
	p, err := route.FindPool(tx.World, r)
	if err != nil {
		return nil, err
	}
	return Import(tx, p, r.Param("resource"), in.ResourceGroup)
}
