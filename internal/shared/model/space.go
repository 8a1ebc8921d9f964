package model

import (
	"fmt"
	"iter"
	"slices"
)

// SpaceDay is the hourly space usage of a storage pool on one day (UTC).
type SpaceDay struct {
	Node, Pool string
	// Day is the number of days since 1970-01-01.
	Day int
	// TotalKiB is the pool's capacity at the latest sample.
	TotalKiB int64
	// UsedKiB has one sample per hour, starting at hour First. A value of -1 means that the usage is unknown.
	First   int
	UsedKiB []int64
}

func (s *SpaceDay) key() string { return spaceKey(s.Node, s.Pool, s.Day) }

func spaceKey(node, pool string, day int) string {
	return Key(node, pool, fmt.Sprintf("%06d", max(0, day)))
}

// LastSpaceDay returns the newest usage record of a pool, or nil if there is none.
func (w *World) LastSpaceDay(node, pool string) (last *SpaceDay) {
	w.SpaceDays.m.descend(spaceKey(node, pool, 999_999), func(_ string, v any) bool {
		s := v.(*SpaceDay)
		if Key(s.Node, s.Pool) == Key(node, pool) {
			last = s
		}
		return false
	})
	return last
}

// SpaceDaysFrom iterates over a pool's usage records in chronological order, starting at the given day.
func (w *World) SpaceDaysFrom(node, pool string, day int) iter.Seq[*SpaceDay] {
	return func(yield func(*SpaceDay) bool) {
		w.SpaceDays.m.ascend(spaceKey(node, pool, day), func(_ string, v any) bool {
			s := v.(*SpaceDay)
			return Key(s.Node, s.Pool) == Key(node, pool) && yield(s)
		})
	}
}

func (w *World) putSpaceDay(s *SpaceDay) { w.SpaceDays.m.set(s.key(), s) }

// PutSpaceDay stores a usage record.
func (tx *Tx) PutSpaceDay(s *SpaceDay) {
	tx.putSpaceDay(s)
	tx.record(kindSpaceDay, s.key(), s)
}

// DeleteSpaceDays deletes a pool's usage records that are older than the given day.
func (tx *Tx) DeleteSpaceDays(node, pool string, before int) {
	for _, s := range slices.Collect(tx.SpaceDays.Under(node, pool)) {
		if s.Day >= before {
			return
		}
		tx.SpaceDays.m.delete(s.key())
		tx.record(kindSpaceDay, s.key(), nil)
	}
}
