// Package resource implements the cluster-wide view and statistics endpoints.
package resource

import (
	"iter"
	"maps"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// ViewRoutes returns the view endpoints. The storage pool view is in package storagepool.
func ViewRoutes() []route.Route {
	return []route.Route{
		{Method: "GET", Path: "/view/resources", Read: listResources},
		{Method: "GET", Path: "/stats/nodes", Read: countReader(func(w *model.World) int { return w.Nodes.Len() })},
		{
			Method: "GET",
			Path:   "/stats/storage-pools",
			Read:   countReader(func(w *model.World) int { return w.Pools.Len() }),
		},
		{
			Method: "GET",
			Path:   "/stats/resource-groups",
			Read:   countReader(func(w *model.World) int { return w.Groups.Len() }),
		},
		{
			Method: "GET",
			Path:   "/stats/resource-definitions",
			Read:   countReader(func(w *model.World) int { return w.Definitions.Len() }),
		},
		{
			Method: "GET",
			Path:   "/stats/resources",
			Read:   countReader(func(w *model.World) int { return w.Resources.Len() }),
		},
	}
}

func countReader(n func(*model.World) int) func(*model.World, *route.Request) (any, error) {
	return func(w *model.World, _ *route.Request) (any, error) {
		return v1.NodeStats{Count: int64(n(w))}, nil
	}
}

func listResources(w *model.World, r *route.Request) (any, error) {
	return route.Stream(func(yield func(any) bool) {
		for res := range selectReplicas(w, r) {
			if !yield(render.ResourceWithVolumes(w, res)) {
				return
			}
		}
	}), nil
}

// selectReplicas returns the replicas that a request asks for. Without filters, the cost of a page does not
// depend on its offset; with filters, all preceding replicas must be examined.
func selectReplicas(w *model.World, r *route.Request) iter.Seq[*model.Resource] {
	nodes, names := route.NameFilter(r, "nodes"), route.NameFilter(r, "resources")
	pools := route.NameFilter(r, "storage_pools")
	if len(nodes)+len(names)+len(pools)+len(r.List("props")) == 0 {
		offset, limit := route.PageOf(r)
		return route.PageSeq(w.Resources.From(offset), 0, limit)
	}
	all := w.Resources.All
	if len(names) > 0 {
		all = replicasOf(w, names)
	}
	offset, limit := route.PageOf(r)
	return route.PageSeq(func(yield func(*model.Resource) bool) {
		for res := range all {
			matches := nodes.Has(res.Node) && inPools(res, pools) && route.HasProps(r, render.ResourceProps(res))
			if matches && !yield(res) {
				return
			}
		}
	}, offset, limit)
}

// replicasOf returns the replicas of the named resource definitions, in the same order as the unfiltered
// list.
func replicasOf(w *model.World, names route.Filter) iter.Seq[*model.Resource] {
	return func(yield func(*model.Resource) bool) {
		for _, name := range slices.Sorted(maps.Keys(names)) {
			for res := range w.Resources.Under(name) {
				if !yield(res) {
					return
				}
			}
		}
	}
}

func inPools(r *model.Resource, pools route.Filter) bool {
	if len(pools) == 0 {
		return true
	}
	for _, v := range r.Volumes {
		if pools.Has(v.Pool) {
			return true
		}
	}
	return false
}
