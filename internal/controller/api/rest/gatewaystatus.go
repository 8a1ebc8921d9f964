package rest

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/gateway"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func targetEvent(name string, w *model.World, t *model.Target) event {
	return event{key: model.Key(string(t.Kind), t.ID), name: name, data: gateway.Render(w, t)}
}

// initialTargetEvents returns the first events of a target event stream, one for each existing target.
func initialTargetEvents(w *model.World) (out []event) {
	for t := range w.Targets.All {
		out = append(out, targetEvent("target-change", w, t))
	}
	return out
}

// targetEvents returns the events for targets that were created, modified, moved or deleted.
func targetEvents(old, now *model.World) (out []event) {
	for t := range now.Targets.All {
		e := targetEvent("target-change", now, t)
		if before, existed := old.Targets.Get(string(t.Kind), t.ID); !existed ||
			!reflect.DeepEqual(gateway.Render(old, before), e.data) {
			out = append(out, e)
		}
	}
	for t := range old.Targets.All {
		if _, has := now.Targets.Get(string(t.Kind), t.ID); !has {
			out = append(out, targetEvent("target-delete", old, t))
		}
	}
	return out
}

// explainTargetOf explains the state of the target that a resource belongs to. It returns nil if there is no
// such target.
func (s *Server) explainTargetOf(w *model.World, d *model.Definition) []v1.Explanation {
	t, ok := w.TargetOf(d.Name)
	if !ok {
		return nil
	}
	e := v1.Explanation{
		Object:   gateway.DisplayName(t.Kind, t.ID),
		Desired:  "stopped",
		Observed: "not active on any node",
	}
	if t.ShouldRun() {
		e.Desired = "served at " + strings.Join(t.Addresses, ", ")
	}
	if on := gateway.ActiveNode(w, t); on != "" {
		e.Observed = "active on " + describe.NodeName(on)
	} else if t.ShouldRun() {
		e.Missing, e.Reason = "a node that serves it",
			"a node needs quorum and UpToDate data, and all services must start on it"
	}
	out, problems := []v1.Explanation{e}, gateway.Problems(w, t)
	for _, node := range slices.Sorted(maps.Keys(problems)) {
		out = append(out, v1.Explanation{
			Object:  e.Object + " on " + describe.NodeName(node),
			Missing: "the node cannot serve it",
			Reason:  problems[node],
		})
	}
	return out
}
