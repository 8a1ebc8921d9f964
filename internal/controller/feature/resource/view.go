package resource

import (
	"iter"
	"maps"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func viewRoutes() []route.Route {
	return []route.Route{
		route.Read("GET /v1/view/resources", listResources, route.Spec{
			Access: authz.Readers, Query: "nodes resources storage_pools props offset limit",
			Summary: "List the replicas of all resources, with their volumes.",
		}),
		route.Read("GET /v1/stats/nodes", countNodes, route.Spec{
			Access:  authz.Readers,
			Summary: "Count the nodes.",
		}),
		route.Read("GET /v1/stats/storage-pools", countPools, route.Spec{
			Access:  authz.Readers,
			Summary: "Count the storage pools.",
		}),
		route.Read("GET /v1/stats/resource-groups", countGroups, route.Spec{
			Access:  authz.Readers,
			Summary: "Count the resource groups.",
		}),
		route.Read("GET /v1/stats/resource-definitions", countDefinitions, route.Spec{
			Access:  authz.Readers,
			Summary: "Count the resource definitions.",
		}),
		route.Read("GET /v1/stats/resources", countResources, route.Spec{
			Access:  authz.Readers,
			Summary: "Count the replicas.",
		}),
	}
}

func listResources(w *model.World, r *route.Request) (route.Stream[v1.ResourceWithVolumes], error) {
	return func(yield func(v1.ResourceWithVolumes) bool) {
		for res := range selectReplicas(w, r) {
			if !yield(render.ResourceWithVolumes(w, res)) {
				return
			}
		}
	}, nil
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

func countNodes(w *model.World, _ *route.Request) (v1.NodeStats, error) {
	return v1.NodeStats{Count: int64(w.Nodes.Len())}, nil
}

func countPools(w *model.World, _ *route.Request) (v1.StoragePoolStats, error) {
	return v1.StoragePoolStats{Count: int64(w.Pools.Len())}, nil
}

func countGroups(w *model.World, _ *route.Request) (v1.ResourceGroupStats, error) {
	return v1.ResourceGroupStats{Count: int64(w.Groups.Len())}, nil
}

func countDefinitions(w *model.World, _ *route.Request) (v1.ResourceDefinitionStats, error) {
	return v1.ResourceDefinitionStats{Count: int64(w.Definitions.Len())}, nil
}

func countResources(w *model.World, _ *route.Request) (v1.ResourceStats, error) {
	return v1.ResourceStats{Count: int64(w.Resources.Len())}, nil
}
