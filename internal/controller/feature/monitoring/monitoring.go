// Package monitoring implements the endpoints for I/O statistics, events, notification receivers and silences.
package monitoring

import (
	"cmp"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/iostats"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/notification"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Routes returns the monitoring endpoints.
func Routes() []route.Route {
	const receivers, silences = "/notifications/receivers", "/notifications/silences"
	return []route.Route{
		{Method: "GET", Path: "/view/io", Read: currentIO},
		{Method: "GET", Path: "/view/io/history", Read: history},
		{Method: "GET", Path: "/view/events", Read: events},
		{Method: "GET", Path: receivers, Read: func(w *model.World, _ *route.Request) (any, error) {
			return notification.Receivers(w), nil
		}},
		{Method: "POST", Path: receivers, Success: 201, Mask: v1.MaskCreate, Body: route.New[v1.NotificationReceiver],
			Write: createReceiver, NoWait: true},
		{Method: "DELETE", Path: receivers + "/{receiver}", Mask: v1.MaskDelete, Write: deleteReceiver, NoWait: true},
		{Method: "GET", Path: silences, Read: func(w *model.World, r *route.Request) (any, error) {
			return notification.Silences(w, r.Now), nil
		}},
		{Method: "POST", Path: silences, Success: 201, Mask: v1.MaskCreate, Body: route.New[v1.Silence],
			Write: createSilence, NoWait: true},
		{Method: "DELETE", Path: silences + "/{silence}", Mask: v1.MaskDelete, Write: deleteSilence, NoWait: true},
	}
}

func currentIO(w *model.World, r *route.Request) (any, error) {
	order := cmp.Or(r.Query.Get("sort"), "iops")
	if err := cmp.Or(checkQuery(r, "nodes", "resources", "sort", "limit", "offset"),
		checkOneOf("sort", order, v1.IOSortKeys()), checkFiltersExist(w, r)); err != nil {
		return nil, err
	}
	out, nodes, resources := *r.Monitor.Current(), route.NameFilter(r, "nodes"), route.NameFilter(r, "resources")
	isElsewhere := func(n v1.NodeIO) bool { return !nodes.Has(n.Node) }
	out.Nodes = slices.DeleteFunc(append([]v1.NodeIO{}, out.Nodes...), isElsewhere)
	out.Pools = slices.DeleteFunc(append([]v1.NodeIO{}, out.Pools...), isElsewhere)
	sorted := iostats.Sorted(out.Resources, order)
	out.Resources = route.Page(r, slices.DeleteFunc(sorted, func(res v1.ResourceIO) bool {
		isOnNode := len(nodes) == 0 || slices.ContainsFunc(res.Volumes, func(v v1.VolumeIO) bool {
			return nodes.Has(v.Node)
		})
		return !isOnNode || !resources.Has(res.Name)
	}))
	return out, nil
}

func history(w *model.World, r *route.Request) (any, error) {
	span, err := parseDuration("span", cmp.Or(r.Query.Get("span"), "1h"), iostats.MaxSpan)
	if err := cmp.Or(checkQuery(r, "span", "rsc", "node", "storage_pool"), err); err != nil {
		return nil, err
	}
	resource, node, pool := r.Query.Get("rsc"), r.Query.Get("node"), r.Query.Get("storage_pool")
	if resource != "" && node+pool != "" {
		return nil, invalid("rsc", "replicas have no history of their own", "Omit 'node' and 'storage_pool'.")
	}
	key, exists := iostats.SeriesKey(w, resource, node, pool)
	if !exists {
		return nil, apierror.New(v1.FailNotFoundResource, "There is no such history.").
			Because("no object matches 'rsc', or 'node' and 'storage_pool'").Fix("Check the names.")
	}
	return r.Monitor.History(key, span), nil
}

func events(w *model.World, r *route.Request) (any, error) {
	if err := checkQuery(r, "nodes", "resources", "limit", "offset"); err != nil {
		return nil, err
	}
	nodes, resources := route.NameFilter(r, "nodes"), r.List("resources")
	out := []v1.ClusterEvent{}
	for _, e := range r.Monitor.Events() {
		concernsResource := len(resources) == 0 || slices.ContainsFunc(resources, func(name string) bool {
			return iostats.ConcernsResource(w, e, name)
		})
		if nodes.Has(e.Node) && concernsResource {
			out = append(out, e)
		}
	}
	if len(out) == 0 { // a deleted object can have events
		return out, checkFiltersExist(w, r)
	}
	return route.Page(r, out), nil
}
