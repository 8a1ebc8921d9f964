package page

import (
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/feature/node/space"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Capacity is the combined space of all storage pools with the same name.
type Capacity struct {
	Name  string
	Nodes int
	// Sizes are in KiB. ReservedKiB is the size to which the volumes may grow.
	UsedKiB, TotalKiB, ReservedKiB int64
	// Percent and ReservedPercent are the used and the reserved share of the total, up to 100.
	Percent, ReservedPercent float64
	Tone                     Tone
	// FullInDays is the number of days until the first of the pools is full at the growth rate of recent
	// weeks, or 0 if that is not soon.
	FullInDays int
	// Fullest is the node with the fullest pool, if its usage is well above the average.
	Fullest        string
	FullestPercent float64
	// Full and Unknown list the nodes whose pools report no sizes, and are therefore not included. Offline lists those
	// that are included with their last report.
	Full, Unknown, Offline []string
}

func poolCapacities(w *model.World) []Capacity {
	byName := map[string]*Capacity{}
	counted := map[string]bool{}
	for p := range w.Pools.All {
		if p.Diskless() || (p.SharedSpace != "" && counted[p.SharedSpace]) {
			continue
		}
		key := model.Key(p.Name)
		if byName[key] == nil {
			byName[key] = &Capacity{Name: p.Name}
		}
		counted[p.SharedSpace] = byName[key].add(w, p)
	}
	out := make([]Capacity, 0, len(byName))
	for _, c := range byName {
		total := float64(max(c.TotalKiB, 1))
		c.Percent, c.ReservedPercent = 100*float64(c.UsedKiB)/total, min(100*float64(c.ReservedKiB)/total, 100)
		c.Tone = usageTone(c.FullestPercent)
		if len(c.Full) > 0 {
			c.Tone = ToneBad
		}
		if c.FullestPercent < c.Percent+10 {
			c.Fullest = ""
		}
		out = append(out, *c)
	}
	slices.SortFunc(out, func(a, b Capacity) int { return strings.Compare(a.Name, b.Name) })
	return out
}

// add includes a pool, and reports whether its sizes are known.
func (c *Capacity) add(w *model.World, p *model.Pool) bool {
	c.Nodes++
	st, ok := w.PoolStatus.Get(p.Node, p.Name)
	switch {
	case ok && st.IsFull():
		c.Full = append(c.Full, p.Node)
		return false
	case !ok, !st.Known, st.TotalKiB == 0:
		c.Unknown = append(c.Unknown, p.Node)
		return false
	case !w.Online(p.Node):
		c.Offline = append(c.Offline, p.Node)
	}
	usedKiB := st.TotalKiB - st.FreeKiB
	c.UsedKiB, c.TotalKiB = c.UsedKiB+usedKiB, c.TotalKiB+st.TotalKiB
	c.ReservedKiB += w.PoolReservation(p.Node, p.Name).ReservedKiB
	forecast, known := space.Forecast(w, p.Node, p.Name)
	fillsUp := known && forecast.FullInDays > 0
	if fillsUp && (c.FullInDays == 0 || forecast.FullInDays < c.FullInDays) {
		c.FullInDays = forecast.FullInDays
	}
	if percent := 100 * float64(usedKiB) / float64(st.TotalKiB); percent >= c.FullestPercent {
		c.Fullest, c.FullestPercent = p.Node, percent
	}
	return true
}
