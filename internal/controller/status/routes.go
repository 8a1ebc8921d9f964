package status

import (
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/gateway"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/controller/status/explain"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Routes returns the endpoints that cover all features.
func Routes() []route.Route {
	return append([]route.Route{
		route.Read("GET /v1/status", getStatus, route.Spec{
			Access:  authz.Readers,
			Summary: "Get the health of the cluster and its alerts.",
		}),
		route.Read("GET /v1/volumes", listVolumes, route.Spec{
			Name: "Volume.List", Access: authz.Readers, Query: "resources",
			Summary: "List each resource with its size, health, replicas and last backup.",
		}),
		route.Read("GET /v1/volumes/{resource}", getVolume, route.Spec{
			Name: "Volume.Get", Access: authz.Readers,
			Summary: "Get the size, health, replicas and last backup of a resource.",
		}),
		route.Read("GET /v1/explain/nodes/{node}", explainNode, route.Spec{
			Access:  authz.Readers,
			Summary: "Explain the state of a node and its replicas.",
		}),
		route.Read("GET /v1/explain/resources/{resource}", explainResource, route.Spec{
			Access:  authz.Readers,
			Summary: "Explain the state of a resource and what it waits for.",
		}),
	}, operationRoutes()...)
}

func getStatus(w *model.World, _ *route.Request) (v1.ClusterStatus, error) { return Cluster(w), nil }

// explainResource returns, for each replica, the desired state, the outstanding work and the reason for the
// delay.
func explainResource(w *model.World, r *route.Request) ([]v1.Explanation, error) {
	n := r.Param("resource")
	d, ok := w.Definitions.Get(n)
	if !ok {
		return nil, apicall.NotFound(v1.FailNotFoundResourceDefinition, describe.DefinitionName(n), "RscDfn", n)
	}
	return append(explain.Resource(w, d), gateway.Explain(w, d)...), nil
}

func explainNode(w *model.World, r *route.Request) ([]v1.Explanation, error) {
	n, err := apicall.FindNode(w, r.Param("node"))
	if err != nil {
		return nil, err
	}
	rendered := render.Node(w, n)
	out := []v1.Explanation{{
		Object:   describe.NodeName(n.Name),
		Desired:  "ONLINE",
		Observed: rendered.ConnectionStatus,
		Reason:   rendered.ConnectionReason,
	}}
	for _, warning := range rendered.Warnings {
		out = append(out, v1.Explanation{Object: describe.NodeName(n.Name), Observed: "warning", Reason: warning})
	}
	for _, m := range []map[string][]string{rendered.UnsupportedLayers, rendered.UnsupportedProviders} {
		for _, kind := range slices.Sorted(maps.Keys(m)) {
			e, reasons := v1.Explanation{Object: kind, Missing: "not supported"}, m[kind]
			if len(reasons) > 0 {
				e.Reason = strings.Join(reasons, "; ")
			}
			out = append(out, e)
		}
	}
	for res := range w.ResourcesOn(n.Name) {
		if p := render.WaitReason(w, res); p != "" {
			out = append(out, v1.Explanation{
				Object:  describe.ResourceName(res.Definition, res.Node),
				Desired: explain.DesiredState(res),
				Missing: p,
			})
		}
	}
	return out, nil
}
