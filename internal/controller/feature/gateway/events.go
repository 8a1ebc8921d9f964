package gateway

import (
	"reflect"

	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func targetEvent(name string, w *model.World, t *model.Target) route.Event {
	return route.Event{Key: model.Key(string(t.Kind), t.ID), Name: name, Data: Render(w, t)}
}

// initialTargetEvents returns the first events of a target event stream, one for each existing target.
func initialTargetEvents(w *model.World, _ *route.Request) (out []route.Event) {
	for t := range w.Targets.All {
		out = append(out, targetEvent("target-change", w, t))
	}
	return out
}

// targetEvents returns the events for targets that were created, modified, moved or deleted.
func targetEvents(old, now *model.World, _ model.Touched) (out []route.Event) {
	for t := range now.Targets.All {
		e := targetEvent("target-change", now, t)
		if before, existed := old.Targets.Get(string(t.Kind), t.ID); !existed ||
			!reflect.DeepEqual(Render(old, before), e.Data) {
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
