// Package space records the usage history of storage pools, and derives from it usage reports and forecasts
// of when a pool will be full.
//
// Invariant: each hour is recorded once, with the usage that was known at that time.
package space

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	// keepDays is the number of days of history that are kept.
	keepDays = 400
	// unknownUsage marks an hour for which the usage is not known.
	unknownUsage = -1
)

// dayAndHour returns the UTC day number and hour under which a time is recorded.
func dayAndHour(at time.Time) (day, hour int) {
	at = at.UTC()
	return int(at.Unix() / (24 * 3600)), at.Hour()
}

// IsDue reports whether the current hour has yet to be recorded for any pool.
func IsDue(w *model.World, now time.Time) bool {
	for p := range w.Pools.All {
		if recordedDay(w, p, now) == nil {
			return true
		}
	}
	return false
}

// Record records the usage of all pools whose usage is currently known, and deletes expired history.
func Record(tx *model.Tx) {
	for _, p := range slices.Collect(tx.Pools.All) {
		if recordedDay(tx.World, p, tx.Now) != nil {
			continue
		}
		st, _ := tx.PoolStatus.Get(p.Node, p.Name)
		day, hour := dayAndHour(tx.Now)
		next := model.SpaceDay{Node: p.Node, Pool: p.Name, Day: day, First: hour}
		if old := lastDay(tx.World, p.Node, p.Name); old != nil && old.Day == day {
			next.First, next.UsedKiB = old.First, slices.Clone(old.UsedKiB)
		}
		for next.First+len(next.UsedKiB) < hour {
			next.UsedKiB = append(next.UsedKiB, unknownUsage)
		}
		next.TotalKiB, next.UsedKiB = st.TotalKiB, append(next.UsedKiB, st.TotalKiB-st.FreeKiB)
		tx.PutSpaceDay(&next)
		tx.DeleteSpaceDays(p.Node, p.Name, day-keepDays)
	}
}

// nothingToRecord is returned by recordedDay for a pool that has no usage to record.
var nothingToRecord = &model.SpaceDay{}

// recordedDay returns the day in which the current hour of a pool is recorded, or nil if it has yet to be
// recorded. It returns nothingToRecord for a pool whose usage is currently unknown.
func recordedDay(w *model.World, p *model.Pool, now time.Time) *model.SpaceDay {
	st, ok := w.PoolStatus.Get(p.Node, p.Name)
	known := ok && st.Known && st.TotalKiB > 0
	if !known || p.Diskless() || !w.Online(p.Node) {
		return nothingToRecord
	}
	day, hour := dayAndHour(now)
	// If the clock was set back, do not record an hour twice.
	d := lastDay(w, p.Node, p.Name)
	if d == nil {
		return nil
	}
	if d.Day > day || (d.Day == day && d.First+len(d.UsedKiB) > hour) {
		return d
	}
	return nil
}

// lastDay returns the most recent day in a pool's history, or nil.
func lastDay(w *model.World, node, pool string) *model.SpaceDay {
	return w.LastSpaceDay(node, pool)
}

// Timer returns the timer that records the usage of the storage pools once an hour.
func Timer() operation.Timer {
	return operation.Timer{Name: "recording of the pools' usage", Run: recordIfDue,
		Wake: func(operation.Change) time.Duration { return operation.CheckInterval }}
}

func recordIfDue(_ context.Context, t operation.Tick) (again time.Duration, err error) {
	if IsDue(t.World, t.Now) {
		err = t.Commit("", func(tx *model.Tx) []string { Record(tx); return nil })
	}
	return t.Now.Truncate(time.Hour).Add(time.Hour).Sub(t.Now), err
}
