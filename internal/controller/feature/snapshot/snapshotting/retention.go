package snapshotting

import (
	"slices"
	"time"
)

// Period is a unit of the calendar, of which retention keeps one entry each. Its value is its average length.
type Period time.Duration

// The periods. A week starts on Monday, as in ISO 8601.
const (
	Hour  = Period(time.Hour)
	Day   = 24 * Hour
	Week  = 7 * Day
	Month = 146097 * (Day / (400 * 12)) // the Gregorian calendar repeats after 400 years, or 146,097 days
)

// id identifies the period that contains a time, in the zone of that time.
func (p Period) id(at time.Time) [2]int {
	switch p {
	case Month:
		return [2]int{at.Year(), int(at.Month())}
	case Week:
		year, week := at.ISOWeek()
		return [2]int{year, week}
	case Day:
		return [2]int{at.Year(), at.YearDay()}
	}
	// The offset tells the two hours apart that share their name when daylight saving time ends.
	_, offset := at.Zone()
	return [2]int{int((at.Unix() + int64(offset)) / 3600), offset}
}

// Retained returns the indexes of the newest entry of each of the last count periods. times is in the order of
// creation and in the zone whose calendar applies. interval is the usual time between two entries.
//
// The age of an entry is the sum of the gaps between it and the newest. A gap counts for at most one period or
// two intervals, so that neither a jump of the clock nor an outage expires many entries at once.
func Retained(times []time.Time, count int, period Period, interval time.Duration) (indexes []int) {
	seen, age, length := map[[2]int]bool{}, time.Duration(0), time.Duration(period)
	for i, at := range slices.Backward(times) {
		if i+1 < len(times) {
			age += min(max(times[i+1].Sub(at), 0), max(length, 2*interval))
		}
		if id := period.id(at); int(age/length) < count && !seen[id] {
			seen[id], indexes = true, append(indexes, i)
		}
	}
	return indexes
}
