// Package space keeps a record of how full storage pools are, and tells from it what was used
// and when a pool will be full.
//
// Invariant: an hour is written down once, with what was known of the pool then.
package space

import (
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	// keepDays is how long the record goes back.
	keepDays = 400
	// unknown stands for an hour in which nobody knew what was used.
	unknown = -1
)

// moment is an hour in UTC as the record counts it.
func moment(at time.Time) (day, hour int) {
	at = at.UTC()
	return int(at.Unix() / (24 * 3600)), at.Hour()
}

// Due tells whether a pool's present hour has yet to be written down.
func Due(w *model.World, now time.Time) bool {
	for p := range w.Pools.All {
		if noted(w, p, now) == nil {
			return true
		}
	}
	return false
}

// Note writes down what is used in all pools that are known now, and forgets what is too old.
func Note(tx *model.Tx) {
	for _, p := range slices.Collect(tx.Pools.All) {
		if noted(tx.World, p, tx.Now) != nil {
			continue
		}
		st, _ := tx.PoolStatus.Get(p.Node, p.Name)
		day, hour := moment(tx.Now)
		next := model.SpaceDay{Node: p.Node, Pool: p.Name, Day: day, First: hour}
		if old := last(tx.World, p.Node, p.Name); old != nil && old.Day == day {
			next.First, next.UsedKiB = old.First, slices.Clone(old.UsedKiB)
		}
		for next.First+len(next.UsedKiB) < hour {
			next.UsedKiB = append(next.UsedKiB, unknown)
		}
		next.TotalKiB, next.UsedKiB = st.TotalKiB, append(next.UsedKiB, st.TotalKiB-st.FreeKiB)
		tx.PutSpaceDay(&next)
		tx.DeleteSpaceDays(p.Node, p.Name, day-keepDays)
	}
}

// nothing stands for a pool of which there is nothing to write down.
var nothing = &model.SpaceDay{}

// noted is the day in which the present hour of a pool is written down; nil where it has yet to
// be. Pools that nobody knows anything of now are left out.
func noted(w *model.World, p *model.Pool, now time.Time) *model.SpaceDay {
	st, ok := w.PoolStatus.Get(p.Node, p.Name)
	if !ok || !st.Known || st.TotalKiB <= 0 || p.Diskless() || !w.Online(p.Node) {
		return nothing
	}
	day, hour := moment(now)
	// A clock that was set back writes nothing down twice.
	if d := last(w, p.Node, p.Name); d != nil && (d.Day > day || d.Day == day && d.First+len(d.UsedKiB) > hour) {
		return d
	}
	return nil
}

// last is the newest day of a pool's record; nil without one.
func last(w *model.World, node, pool string) *model.SpaceDay {
	return w.LastSpaceDay(node, pool)
}
