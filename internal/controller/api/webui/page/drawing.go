package page

import (
	"math"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Drawing is a diagram of replicas and their connections, in the coordinates of a view box 420 wide.
type Drawing struct {
	Height int
	Points []Point
	Lines  []Line
	// Description is the text alternative for screen readers.
	Description string
}

// Point is a replica in a drawing.
type Point struct {
	X, Y           int
	Node           string
	Label          Label
	HasDisk, InUse bool
}

// Line is the connection between two replicas.
type Line struct {
	X1, Y1, X2, Y2 int
	Tone           Tone
}

// maxDrawnReplicas is the largest number of replicas that a drawing can show legibly.
const maxDrawnReplicas = 8

// draw returns the diagram of a resource definition, or nil if the number of its replicas is not between 2
// and maxDrawnReplicas.
func draw(w *model.World, d *model.Definition, h health.Health) *Drawing {
	rs := replica.Replicas(w, d.Name)
	if len(rs) < 2 || len(rs) > maxDrawnReplicas {
		return nil
	}
	out := &Drawing{Height: 64 * len(rs)}
	// Place the replicas on an ellipse, starting at the top. Two replicas are placed side by side instead.
	for i, r := range rs {
		angle := 2*math.Pi*float64(i)/float64(len(rs)) - math.Pi/2
		if len(rs) == 2 {
			angle += math.Pi / 2
		}
		// Each replica is a box of 128 by 48 around its point.
		p := Point{X: 210 + int(math.Round(142*math.Cos(angle))), Node: r.Node, InUse: replica.IsInUse(w, r),
			Y: out.Height/2 + int(math.Round(float64(out.Height/2-26)*math.Sin(angle)))}
		c, ok := h.Replicas.Lookup(r.Node)
		p.Label, p.HasDisk = disklessLabel(r), ok
		if ok {
			p.Label = replicaLabel(w, d.Name, h, c)
		}
		out.Points = append(out.Points, p)
	}
	var disconnected []string
	for i, a := range rs {
		for j := i + 1; j < len(rs); j++ {
			l := Line{out.Points[i].X, out.Points[i].Y, out.Points[j].X, out.Points[j].Y, linkTone(w, a, rs[j])}
			if areDiskless := !out.Points[i].HasDisk && !out.Points[j].HasDisk; areDiskless && l.Tone == ToneUnknown {
				continue // diskless replicas do not connect to each other
			}
			if l.Tone == ToneBad {
				disconnected = append(disconnected, a.Node+" and "+rs[j].Node)
			}
			out.Lines = append(out.Lines, l)
		}
	}
	out.Description = "All replicas are connected."
	if slices.ContainsFunc(out.Lines, func(l Line) bool { return l.Tone == ToneUnknown }) {
		out.Description = "The state of some connections is unknown."
	}
	if len(disconnected) > 0 {
		out.Description = "Disconnected: " + strings.Join(disconnected, ", ") + "."
	}
	return out
}

func linkTone(w *model.World, a, b *model.Resource) Tone {
	tone := ToneUnknown
	for _, pair := range [][2]*model.Resource{{a, b}, {b, a}} {
		st, ok := w.ResourceStatus.Get(a.Definition, pair[0].Node)
		if !ok || st.DRBD == nil || !w.Online(pair[0].Node) {
			continue
		}
		for _, l := range st.DRBD.Links {
			if model.Key(l.Peer) != model.Key(pair[1].Node) {
				continue
			}
			if l.State != drbd.Connected {
				return ToneBad
			}
			tone = ToneHealthy
			for _, v := range l.Volumes {
				if drbd.IsSyncTarget(v.Replication) || v.Replication == drbd.SyncSource {
					return ToneInProgress
				}
			}
		}
	}
	return tone
}
