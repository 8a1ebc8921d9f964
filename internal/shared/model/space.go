package model

import (
	"fmt"
	"iter"
	"slices"
)

// SpaceDay is how much of a storage pool was used on one day, hour by hour in UTC.
type SpaceDay struct {
	Node, Pool string
	// Day is the number of the day since 1970-01-01.
	Day int
	// TotalKiB is the pool's size when it was looked at last.
	TotalKiB int64
	// UsedKiB begins with the hour First; −1 stands for an hour in which nobody knew.
	First   int
	UsedKiB []int64
}

func (s *SpaceDay) key() string { return spaceKey(s.Node, s.Pool, s.Day) }

func spaceKey(node, pool string, day int) string {
	return Key(node, pool, fmt.Sprintf("%06d", max(0, day)))
}

// LastSpaceDay is the newest day on which a pool's use was written down; nil for none.
func (w *World) LastSpaceDay(node, pool string) (last *SpaceDay) {
	w.SpaceDays.m.Descend(spaceKey(node, pool, 999_999), func(_ string, v any) bool {
		s := v.(*SpaceDay)
		if Key(s.Node, s.Pool) == Key(node, pool) {
			last = s
		}
		return false
	})
	return last
}

// SpaceDaysFrom are the days from a given one on that a pool's use was written down, in order.
func (w *World) SpaceDaysFrom(node, pool string, day int) iter.Seq[*SpaceDay] {
	return func(yield func(*SpaceDay) bool) {
		w.SpaceDays.m.Ascend(spaceKey(node, pool, day), func(_ string, v any) bool {
			s := v.(*SpaceDay)
			return Key(s.Node, s.Pool) == Key(node, pool) && yield(s)
		})
	}
}

func (w *World) putSpaceDay(s *SpaceDay) { w.SpaceDays.m.Set(s.key(), s) }

// PutSpaceDay stores what was used on a day.
func (tx *Tx) PutSpaceDay(s *SpaceDay) {
	tx.putSpaceDay(s)
	tx.record(kindSpaceDay, s.key(), s)
}

// DeleteSpaceDays forgets what was used of a pool before a day.
func (tx *Tx) DeleteSpaceDays(node, pool string, before int) {
	for _, s := range slices.Collect(tx.SpaceDays.Under(node, pool)) {
		if s.Day >= before {
			return
		}
		tx.SpaceDays.m.Delete(s.key())
		tx.record(kindSpaceDay, s.key(), nil)
	}
}
