package resource

import (
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func eventRoute() route.Route {
	events := route.EventSource{Initial: initialMayPromoteEvents, Changes: mayPromoteEvents}
	return route.Events("GET /v1/events/drbd/promotion", events, route.Spec{
		Access:  authz.Readers,
		Summary: "Follow which replicas can be promoted to Primary.",
	})
}

// initialMayPromoteEvents returns the state of all replicas for the header "Last-Event-ID: current".
func initialMayPromoteEvents(w *model.World, req *route.Request) []route.Event {
	if !strings.EqualFold(req.LastEventID, "current") {
		return nil
	}
	var out []route.Event
	for r := range w.Resources.All {
		if model.HasLayer(r.Stack, v1.LayerTypeDrbd) {
			out = append(out, mayPromoteEvent(r, mayPromote(w, r.Definition, r.Node)))
		}
	}
	return out
}

func mayPromote(w *model.World, definition, node string) bool {
	st, ok := w.ResourceStatus.Get(definition, node)
	if !ok || st.DRBD == nil || st.DRBD.MayPromote == nil {
		return false
	}
	return *st.DRBD.MayPromote && w.Online(node)
}

// mayPromoteEvents returns an event for each replica that has become promotable or is no longer promotable.
func mayPromoteEvents(old, now *model.World, t model.Touched) []route.Event {
	var out []route.Event
	seen := map[string]bool{}
	compare := func(r *model.Resource) {
		key := model.Key(r.Definition, r.Node)
		_, exists := now.Resources.Get(r.Definition, r.Node)
		_, existed := old.Resources.Get(r.Definition, r.Node)
		promotable := exists && mayPromote(now, r.Definition, r.Node)
		unchanged := existed && exists && promotable == mayPromote(old, r.Definition, r.Node)
		newAndNotPromotable := !existed && !promotable
		if unchanged || newAndNotPromotable {
			return
		}
		if seen[key] || !model.HasLayer(r.Stack, v1.LayerTypeDrbd) {
			return
		}
		seen[key] = true
		out = append(out, mayPromoteEvent(r, promotable))
	}
	for _, w := range []*model.World{old, now} {
		for _, name := range t.Definitions {
			for r := range w.Resources.Under(name) {
				compare(r)
			}
		}
		for _, name := range t.Nodes {
			if old.Online(name) != now.Online(name) {
				for r := range w.ResourcesOn(name) {
					compare(r)
				}
			}
		}
	}
	return out
}

func mayPromoteEvent(r *model.Resource, promotable bool) route.Event {
	return route.Event{Key: model.Key(r.Definition, r.Node), Name: "may-promote-change",
		Data: v1.EventMayPromoteChange{ResourceName: r.Definition, NodeName: r.Node, MayPromote: promotable}}
}
