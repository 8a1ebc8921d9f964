package space

import (
	"math"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	// lookBack is how many days an outlook rests on, and atLeast how many there must be.
	lookBack = 30
	atLeast  = 3
	// lookAhead is how many days it is worth anything for.
	lookAhead = 400
)

// Outlook says how a pool fills up.
type Outlook struct {
	// DailyKiB is by how much more is used each day; less than 0 where it gets less.
	DailyKiB int64
	// FullInDays is when the pool will be full at this pace; 0 where it will not be soon.
	FullInDays int
}

// Ahead tells from the record of the last weeks how a pool fills up; ok is false where that is
// too short.
func Ahead(w *model.World, node, pool string) (out Outlook, ok bool) {
	newest := last(w, node, pool)
	if newest == nil {
		return Outlook{}, false
	}
	var n, sumX, sumY, sumXX, sumXY float64
	first, used := -1, int64(0)
	for d := range w.SpaceDaysFrom(node, pool, newest.Day-lookBack) {
		for i, kib := range d.UsedKiB {
			if kib == unknown {
				continue
			}
			if first < 0 {
				first = d.Day
			}
			// Counted from the beginning, so that no digits are lost.
			x, y := float64(24*(d.Day-first)+d.First+i)/24, float64(kib)
			n, sumX, sumY, sumXX, sumXY = n+1, sumX+x, sumY+y, sumXX+x*x, sumXY+x*y
			used = kib
		}
	}
	if first < 0 || newest.Day-first < atLeast {
		return Outlook{}, false
	}
	out.DailyKiB = int64(math.Round((n*sumXY - sumX*sumY) / (n*sumXX - sumX*sumX)))
	if out.DailyKiB > 0 {
		if days := (newest.TotalKiB - used) / out.DailyKiB; days <= lookAhead {
			out.FullInDays = int(max(1, days))
		}
	}
	return out, true
}
