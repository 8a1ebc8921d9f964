package scrub

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// StatusOf returns the running and the last scrub of a resource.
func StatusOf(w *model.World, d *model.Definition) v1.ScrubStatus {
	out := v1.ScrubStatus{Resource: d.Name, Last: d.LastScrub(), ReplicasDiffer: len(w.KnownDifferences(d)) > 0,
		SuspectData: d.Props[prop.KeySuspectData]}
	if out.Last != nil && out.Last.Outcome == v1.ScrubDifferent && !out.ReplicasDiffer {
		out.Last = new(*out.Last)
		out.Last.Correction = "" // one side has been removed since
	}
	if s := d.RunningScrub(); s != nil {
		if op, ok := w.Operations.Get(s.Operation); ok {
			out.Running = new(Kind().Render(w, op))
		}
	}
	return out
}
