package page

import (
	"net/url"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/scrub"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Scrub is the running and the last scrub of a volume.
type Scrub struct {
	v1.ScrubStatus
	// Ended is the time of the last scrub.
	Ended time.Time
}

// scrubOf returns nil for a volume that cannot be scrubbed.
func scrubOf(w *model.World, d *model.Definition) *Scrub {
	if !replica.IsReplicated(d) || d.Deleting != nil {
		return nil
	}
	out := &Scrub{ScrubStatus: scrub.StatusOf(w, d)}
	if out.Last != nil {
		out.Ended = time.UnixMilli(out.Last.Ended)
	}
	return out
}

func scrubAction() Action {
	return Action{
		Name:   "scrub",
		Button: "Start scrub",
		Title:  func(v url.Values) string { return "Scrub " + volumeSubject(v) },
		Back:   volumeLink,
		Text:   "The replicas are compared while the volume stays in use. A replica is snapshotted before a repair.",
		Fields: func(f Facts, v url.Values) []Field {
			nodes := nodeOptions(f.World, func(n *model.Node) bool {
				r, ok := f.World.Resources.Get(v.Get("volume"), n.Name)
				return ok && replica.HasActiveDisk(r)
			})
			return []Field{hiddenField("volume"), {Name: "keep", Label: "If they differ, keep the data of",
				Kind: "select", Options: append([]Option{{"", "the majority, if there is one"}}, nodes...)}}
		},
		Call: func(v url.Values) (Call, []FieldError) {
			command := []string{"holdfast", "scrub", "start", v.Get("volume")}
			if v.Get("keep") != "" {
				command = append(command, "--keep", v.Get("keep"))
			}
			return Call{Method: "POST", Path: apiPath("resource-definitions", v.Get("volume"), "scrub"),
				Body: v1.ScrubRequest{Keep: v.Get("keep")}, Command: commandLine(command...)}, nil
		},
	}
}
