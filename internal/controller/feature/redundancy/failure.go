package redundancy

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/risk"
	"github.com/holdfast-storage/holdfast/internal/controller/core/zone"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func failureRoutes() []route.Route {
	return []route.Route{
		route.Read("GET /v1/explain/failure", explainFailure, route.Spec{
			Access: authz.Readers, Query: "nodes zones",
			Summary: "Predict the consequences if nodes or zones failed now, or list what each resource tolerates.",
		}),
	}
}

func explainFailure(w *model.World, r *route.Request) (v1.FailureReport, error) {
	var nodes, unknown []string
	for _, name := range r.List("nodes") {
		n, ok := w.Nodes.Get(name)
		if !ok {
			return v1.FailureReport{}, apierror.New(v1.FailNotFoundNode, "Node '%s' not found.", name).
				Because("parameter 'nodes' must name an existing node").Fix("See 'node list'.").Ref("Node", name)
		}
		nodes = append(nodes, n.Name)
	}
	for _, name := range r.List("zones") {
		inside, unlabeled := zone.Nodes(w, name)
		if len(inside) == 0 {
			return v1.FailureReport{}, unknownZoneError(w, name)
		}
		nodes, unknown = slices.Concat(nodes, inside, unlabeled), append(unknown, unlabeled...)
	}
	if len(nodes) == 0 {
		return risk.Tolerances(w), nil
	}
	report := risk.Report(w, sortedSet(nodes))
	report.UnknownZone = sortedSet(unknown)
	return report, nil
}

func sortedSet(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

func unknownZoneError(w *model.World, name string) error {
	err := apierror.New(v1.FailInvalidRequest, "Zone '%s' not found.", name).
		Because("parameter 'zones' must be the zone of a node, as VALUE or PROPERTY=VALUE")
	if known := zone.All(w); len(known) > 0 {
		return err.Fix("Use one of these: %s.", strings.Join(known, ", "))
	}
	return err.Fix("No node has a zone. Assign them with 'node set-property NODE Aux/zone ZONE'.")
}
