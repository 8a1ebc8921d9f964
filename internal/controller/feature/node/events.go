package node

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func eventRoute() route.Route {
	return route.Events("GET /v1/events/nodes", route.EventSource{Changes: nodeEvents}, route.Spec{
		Access:  authz.Readers,
		Summary: "Follow changes of nodes.",
	})
}

// nodeEvents returns the events for nodes that were created, modified or deleted.
func nodeEvents(old, now *model.World, t model.Touched) []route.Event {
	var out []route.Event
	for key := range t.Nodes {
		before, existed := old.Nodes.Get(key)
		after, exists := now.Nodes.Get(key)
		switch {
		case existed && !exists:
			out = append(out, route.Event{Name: "node-delete", Data: v1.EventNode{Node: renderNode(old, before)}})
		case !existed && exists:
			out = append(out, route.Event{Name: "node-create", Data: v1.EventNode{Node: renderNode(now, after)}})
		case existed && exists && before != after:
			out = append(out, route.Event{Name: nodeEventName(before, after),
				Data: nodeEventData(old, now, before, after)})
		}
	}
	return out
}

func nodeEventName(before, after *model.Node) string {
	wasEvacuatingOrEvicted := before.Evacuating || before.Evicted
	isEvacuatingOrEvicted := after.Evacuating || after.Evicted
	switch {
	case !before.Evacuating && after.Evacuating:
		return "node-evacuate"
	case !before.Evicted && after.Evicted:
		return "node-evicted"
	case wasEvacuatingOrEvicted && !isEvacuatingOrEvicted:
		return "node-restored"
	}
	return "node-modified"
}

func nodeEventData(old, now *model.World, before, after *model.Node) any {
	if nodeEventName(before, after) == "node-modified" {
		return v1.EventNodeModified{OldNode: renderNode(old, before), NewNode: renderNode(now, after)}
	}
	return v1.EventNode{Node: renderNode(now, after)}
}

func renderNode(w *model.World, n *model.Node) *v1.Node {
	out := render.Node(w, n)
	return &out
}
