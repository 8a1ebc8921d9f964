package page

import (
	"fmt"
	"time"
)

// window is about how far back the pace of a sync is measured.
const window = time.Minute

// Pace measures how fast copies are brought up to date, from what was left at earlier
// moments. The zero value has seen nothing.
type Pace struct{ marks map[string][2]mark }

// mark is what was left at a moment.
type mark struct {
	at   time.Time
	left int64
}

// Note takes down what is left now and fills in rates and the time that remains.
func (p *Pace) Note(now time.Time, syncs []Sync) []Sync {
	next := make(map[string][2]mark, len(syncs))
	for i := range syncs {
		s := &syncs[i]
		key := fmt.Sprintf("%s/%d/%s/%s", s.Resource, s.Volume, s.From, s.To)
		is := mark{now, s.LeftKiB}
		have, ok := p.marks[key]
		switch {
		case !ok || s.LeftKiB > have[1].left:
			// More is left than before: another sync has begun.
			have = [2]mark{is, is}
		case now.Sub(have[1].at) >= window:
			have = [2]mark{have[1], is}
		}
		next[key] = have
		took := now.Sub(have[0].at).Seconds()
		if took < 1 || have[0].left <= s.LeftKiB {
			continue
		}
		s.RateKiB = int64(float64(have[0].left-s.LeftKiB) / took)
		if s.RateKiB > 0 {
			s.Left = time.Duration(s.LeftKiB/s.RateKiB) * time.Second
		}
	}
	p.marks = next
	return syncs
}
