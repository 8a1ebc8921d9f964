package effects

import (
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// rateWindow is the period over which rates are averaged, because parts arrive in bursts.
const rateWindow = time.Minute

// sample is the progress of a transfer at one point in time, in KiB.
type sample struct {
	at                                time.Time
	totalKiB, readKiB, transferredKiB int64
}

// History holds the samples of one transfer from the last rateWindow.
type History []sample

// Add returns the history with a new report, and without the samples that are too old.
func (h History) Add(at time.Time, r link.ShipReport) History {
	if len(h) > 0 && r.ReadKiB < h[len(h)-1].readKiB {
		h = nil // the satellite restarted and reset its counters
	}
	for len(h) > 1 && at.Sub(h[1].at) >= rateWindow {
		h = h[1:]
	}
	return append(h, sample{at, r.TotalKiB, r.ReadKiB, r.TransferredKiB})
}

// Progress returns the percentage, the rate and the remaining time. The history must not be empty.
func (h History) Progress() (p v1.BackupProgress) {
	first, last := h[0], h[len(h)-1]
	if last.totalKiB > 0 {
		p.Percent = int(min(100*last.readKiB/last.totalKiB, 99))
	}
	ms := last.at.Sub(first.at).Milliseconds()
	if ms > 0 {
		p.RateKiB = max(last.transferredKiB-first.transferredKiB, 0) * 1000 / ms
	}
	if read := last.readKiB - first.readKiB; read > 0 {
		p.RemainingMS = max(last.totalKiB-last.readKiB, 0) * ms / read
	}
	return p
}

// Progress returns the progress of all transfers by ID.
func (s *Runner) Progress() map[string]v1.BackupProgress {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := map[string]v1.BackupProgress{}
	for id, h := range s.histories {
		out[id] = h.Progress()
	}
	return out
}

func (h History) hasProgressSince(since time.Time) bool {
	for i := len(h) - 1; i > 0 && h[i].at.After(since); i-- {
		if h[i].readKiB != h[i-1].readKiB || h[i].transferredKiB != h[i-1].transferredKiB {
			return true
		}
	}
	return false
}
