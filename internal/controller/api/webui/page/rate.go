package page

import (
	"fmt"
	"time"
)

// rateWindow is the approximate period over which the rate of a resync is measured.
const rateWindow = time.Minute

// RateMeter estimates resync rates from earlier samples of the remaining data. The zero value is ready to
// use.
type RateMeter struct{ samples map[string][2]sample }

// sample is the amount of data that remained at a point in time.
type sample struct {
	at           time.Time
	remainingKiB int64
}

// Update records the remaining data of each resync and fills in its rate and remaining time.
func (m *RateMeter) Update(now time.Time, syncs []Sync) []Sync {
	next := make(map[string][2]sample, len(syncs))
	for i := range syncs {
		s := &syncs[i]
		key := fmt.Sprintf("%s/%d/%s/%s", s.Resource, s.Volume, s.From, s.To)
		current := sample{now, s.RemainingKiB}
		history, ok := m.samples[key]
		switch {
		case !ok || s.RemainingKiB > history[1].remainingKiB:
			// More data remains than before, so a new resync has started.
			history = [2]sample{current, current}
		case now.Sub(history[1].at) >= rateWindow:
			history = [2]sample{history[1], current}
		}
		next[key] = history
		elapsed := now.Sub(history[0].at).Seconds()
		if elapsed < 1 || history[0].remainingKiB <= s.RemainingKiB {
			continue
		}
		s.RateKiB = int64(float64(history[0].remainingKiB-s.RemainingKiB) / elapsed)
		if s.RateKiB > 0 {
			s.Remaining = time.Duration(s.RemainingKiB/s.RateKiB) * time.Second
		}
	}
	m.samples = next
	return syncs
}
