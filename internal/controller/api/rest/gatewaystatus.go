package rest

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/gateway"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func targetEvent(name string, w *model.World, t *model.Target) event {
	return event{key: model.Key(string(t.Kind), t.ID), name: name, data: gateway.Show(w, t)}
}

// allTargets is how a stream of target events begins.
func allTargets(w *model.World) (out []event) {
	for t := range w.Targets.All {
		out = append(out, targetEvent("target-change", w, t))
	}
	return out
}

// targetEvents are the events for targets that were made, changed, moved or deleted.
func targetEvents(old, now *model.World) (out []event) {
	for t := range now.Targets.All {
		e := targetEvent("target-change", now, t)
		if was, had := old.Targets.Get(string(t.Kind), t.ID); !had || !reflect.DeepEqual(gateway.Show(old, was), e.data) {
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

// explainTargetOf explains the target that a resource belongs to; nothing where there is none.
func (s *Server) explainTargetOf(w *model.World, d *model.Definition) []v1.Explanation {
	t, ok := w.TargetOf(d.Name)
	if !ok {
		return nil
	}
	e := v1.Explanation{Object: gateway.Inline(t.Kind, t.ID), Desired: "stopped", Observed: "active on no node"}
	if t.ShouldRun() {
		e.Desired = "served at " + strings.Join(t.Addresses, ", ")
	}
	if on := gateway.Active(w, t); on != "" {
		e.Observed = "active on " + describe.NodeName(on)
	} else if t.ShouldRun() {
		e.Missing, e.Reason = "a node that serves it", "a node needs quorum and good data, and all services have to start there"
	}
	out, problems := []v1.Explanation{e}, s.cfg.Targets.Problems(t)
	for _, node := range slices.Sorted(maps.Keys(problems)) {
		out = append(out, v1.Explanation{Object: e.Object + " on " + describe.NodeName(node), Missing: "the node cannot serve it", Reason: problems[node]})
	}
	return out
}
