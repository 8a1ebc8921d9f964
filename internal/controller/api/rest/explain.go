package rest

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	explanation "github.com/holdfast-storage/holdfast/internal/controller/status/explain"
)

// explainResource returns, for each replica, the desired state, the outstanding work and the reason for the
// delay.
func (s *Server) explainResource(r *http.Request) (any, error) {
	w, n := s.cfg.Engine.World(), r.PathValue("resource")
	d, ok := w.Definitions.Get(n)
	if !ok {
		return nil, apicall.NotFound(v1.FailNotFoundResourceDefinition, describe.DefinitionName(n), "RscDfn", n)
	}
	return append(explanation.Resource(w, d), s.explainTargetOf(w, d)...), nil
}

func (s *Server) explainNode(r *http.Request) (any, error) {
	n, err := s.findNode(r)
	if err != nil {
		return nil, err
	}
	w := s.cfg.Engine.World()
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
				Desired: explanation.DesiredState(res),
				Missing: p,
			})
		}
	}
	return out, nil
}
