package backuprunner

import (
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
)

// rateWindow is the time over which rates are averaged: parts arrive in bursts.
const rateWindow = time.Minute

// sample is how far a transfer was at a moment, in KiB.
type sample struct {
	at                 time.Time
	total, read, moved int64
}

// history has the samples of one transfer over the last rateWindow.
type history []sample

func (h history) add(at time.Time, r link.ShipReport) history {
	if len(h) > 0 && r.ReadKiB < h[len(h)-1].read {
		h = nil // the satellite was restarted, and counts anew
	}
	for len(h) > 1 && at.Sub(h[1].at) >= rateWindow {
		h = h[1:]
	}
	return append(h, sample{at, r.TotalKiB, r.ReadKiB, r.TransferredKiB})
}

func (h history) progress() (p v1.BackupProgress) {
	first, last := h[0], h[len(h)-1]
	if last.total > 0 {
		p.Percent = int(min(100*last.read/last.total, 99))
	}
	ms := last.at.Sub(first.at).Milliseconds()
	if ms > 0 {
		p.RateKiB = max(last.moved-first.moved, 0) * 1000 / ms
	}
	if read := last.read - first.read; read > 0 {
		p.RemainingMS = max(last.total-last.read, 0) * ms / read
	}
	return p
}

// Progress is how far transfers are, by their ids.
func (s *Shipper) Progress() map[string]v1.BackupProgress {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := map[string]v1.BackupProgress{}
	for id, h := range s.histories {
		out[id] = h.progress()
	}
	return out
}
