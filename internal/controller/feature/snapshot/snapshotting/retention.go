package snapshotting

import (
	"slices"
	"time"
)

// Day is the length of a daily period.
const Day = 24 * time.Hour

// Retained returns the indexes of the newest entry of each of the last count periods. times is in the order of
// creation, and interval is the usual time between two entries.
//
// The age of an entry is the sum of the gaps between it and the newest. A gap counts for at most one period or
// two intervals, so that neither a jump of the clock nor an outage expires many entries at once.
func Retained(times []time.Time, count int, period, interval time.Duration) (indexes []int) {
	seen, age := map[int64]bool{}, time.Duration(0)
	for i, at := range slices.Backward(times) {
		if i+1 < len(times) {
			age += min(max(times[i+1].Sub(at), 0), max(period, 2*interval))
		}
		if n := at.UnixNano() / int64(period); int(age/period) < count && !seen[n] {
			seen[n], indexes = true, append(indexes, i)
		}
	}
	return indexes
}
