package monitoring

import (
	"cmp"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/iostats"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/notification"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func routes() []route.Route {
	return []route.Route{
		route.Read("GET /v1/view/io", currentIO, route.Spec{
			Access: authz.Readers, Query: "nodes resources sort offset limit",
			Summary: "Get the current I/O statistics.",
		}),
		route.Read("GET /v1/view/io/history", history, route.Spec{
			Name: "Monitoring.History", Access: authz.Readers, Query: "rsc node storage_pool span",
			Summary: "Get the I/O history of the cluster or of one object.",
		}),
		route.Read("GET /v1/view/events", events, route.Spec{
			Access: authz.Readers, Query: "nodes resources offset limit",
			Summary: "List the recent events.",
		}),
		route.Read("GET /v1/notifications/receivers", listReceivers, route.Spec{
			Name: "Monitoring.Receivers", Access: authz.Readers,
			Summary: "List the receivers of notifications.",
		}),
		route.Write("POST /v1/notifications/receivers", createReceiver, route.Spec{
			Name: "Monitoring.CreateReceiver", Access: authz.Administrators, Status: 201, Mask: v1.MaskCreate,
			NoWait:  true,
			Summary: "Create a receiver.",
		}),
		route.Command("DELETE /v1/notifications/receivers/{receiver}", deleteReceiver, route.Spec{
			Name: "Monitoring.DeleteReceiver", Access: authz.Administrators, Mask: v1.MaskDelete, NoWait: true,
			Summary: "Delete a receiver.",
		}),
		route.Read("GET /v1/notifications/silences", listSilences, route.Spec{
			Name: "Monitoring.Silences", Access: authz.Readers,
			Summary: "List the active silences.",
		}),
		route.Write("POST /v1/notifications/silences", createSilence, route.Spec{
			Name: "Monitoring.CreateSilence", Access: authz.Administrators, Status: 201, Mask: v1.MaskCreate,
			NoWait:  true,
			Summary: "Create a silence.",
		}),
		route.Command("DELETE /v1/notifications/silences/{silence}", deleteSilence, route.Spec{
			Name: "Monitoring.DeleteSilence", Access: authz.Administrators, Mask: v1.MaskDelete, NoWait: true,
			Summary: "End a silence.",
		}),
		route.Read("GET /metrics/scrape-target", scrapeTargets, route.Spec{
			Access:  authz.Readers,
			Summary: "List the nodes' DRBD exporters, for Prometheus' HTTP service discovery.",
		}),
	}
}

func currentIO(w *model.World, r *route.Request) (v1.IOStats, error) {
	order := cmp.Or(r.Query.Get("sort"), "iops")
	if err := cmp.Or(checkQuery(r, "nodes", "resources", "sort", "limit", "offset"),
		checkOneOf("sort", order, v1.IOSortKeys()), checkFiltersExist(w, r)); err != nil {
		return v1.IOStats{}, err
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

func history(w *model.World, r *route.Request) (v1.IOHistory, error) {
	span, err := parseDuration("span", cmp.Or(r.Query.Get("span"), "1h"), iostats.MaxSpan)
	if err := cmp.Or(checkQuery(r, "span", "rsc", "node", "storage_pool"), err); err != nil {
		return v1.IOHistory{}, err
	}
	resource, node, pool := r.Query.Get("rsc"), r.Query.Get("node"), r.Query.Get("storage_pool")
	if resource != "" && (node != "" || pool != "") {
		return v1.IOHistory{}, invalid("rsc", "replicas have no history of their own",
			"Omit 'node' and 'storage_pool'.")
	}
	key, exists := iostats.SeriesKey(w, resource, node, pool)
	if !exists {
		return v1.IOHistory{}, apierror.New(v1.FailNotFoundResource, "There is no such history.").
			Because("no object matches 'rsc', or 'node' and 'storage_pool'").Fix("Check the names.")
	}
	return r.Monitor.History(key, span), nil
}

func events(w *model.World, r *route.Request) ([]v1.ClusterEvent, error) {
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

func listReceivers(w *model.World, _ *route.Request) ([]v1.NotificationReceiver, error) {
	return notification.Receivers(w), nil
}

func listSilences(w *model.World, r *route.Request) ([]v1.Silence, error) {
	return notification.Silences(w, r.Now), nil
}

func scrapeTargets(w *model.World, _ *route.Request) ([]map[string][]string, error) {
	const reactorMetricsPort = "9942" // default port of drbd-reactor's Prometheus plugin
	targets := []string{}
	for n := range w.Nodes.All {
		if i, ok := n.SatelliteAddress(); ok && n.Type.HasSatellite() && !n.Type.IsSpecial() {
			host := i.Address
			if strings.Contains(host, ":") {
				host = "[" + host + "]"
			}
			targets = append(targets, host+":"+reactorMetricsPort)
		}
	}
	return []map[string][]string{{"targets": targets}}, nil
}
