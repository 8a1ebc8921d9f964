package space

import (
	"math"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	// historyDays is the number of days on which a forecast is based, and minHistoryDays the number that it
	// requires.
	historyDays    = 30
	minHistoryDays = 3
	// horizonDays is the number of days for which a forecast is meaningful.
	horizonDays = 400
)

// Trend describes how fast a pool is filling up.
type Trend struct {
	// DailyKiB is the growth in usage per day. It is negative if usage is shrinking.
	DailyKiB int64
	// FullInDays is the number of days until the pool is full at this rate, or 0 if that is not within the
	// forecast horizon.
	FullInDays int
}

// Forecast estimates from the history of the last weeks how fast a pool is filling up. ok is false if the
// history is too short.
func Forecast(w *model.World, node, pool string) (out Trend, ok bool) {
	newest := lastDay(w, node, pool)
	if newest == nil {
		return Trend{}, false
	}
	var n, sumX, sumY, sumXX, sumXY float64
	first, used := -1, int64(0)
	for d := range w.SpaceDaysFrom(node, pool, newest.Day-historyDays) {
		for i, kib := range d.UsedKiB {
			if kib == unknownUsage {
				continue
			}
			if first < 0 {
				first = d.Day
			}
			// Fit a line by least squares. x is in days, counted from the first day to avoid a loss of
			// precision.
			x, y := float64(24*(d.Day-first)+d.First+i)/24, float64(kib)
			n, sumX, sumY, sumXX, sumXY = n+1, sumX+x, sumY+y, sumXX+x*x, sumXY+x*y
			used = kib
		}
	}
	if first < 0 || newest.Day-first < minHistoryDays {
		return Trend{}, false
	}
	out.DailyKiB = int64(math.Round((n*sumXY - sumX*sumY) / (n*sumXX - sumX*sumX)))
	if out.DailyKiB > 0 {
		if days := (newest.TotalKiB - used) / out.DailyKiB; days <= horizonDays {
			out.FullInDays = int(max(1, days))
		}
	}
	return out, true
}
