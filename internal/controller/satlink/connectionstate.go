package satlink

import (
	"slices"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// standAloneSince returns, for each peer, since when its connection has been StandAlone. DRBD does not report
// that time.
func standAloneSince(old *model.ResourceStatus, now *wire.DRBDReport, at time.Time) map[string]time.Time {
	if now == nil {
		return nil
	}
	var before, out map[string]time.Time
	if old != nil {
		before = old.StandAloneSince
	}
	for _, l := range now.Links {
		if l.State != drbd.StandAlone {
			continue
		}
		since, known := before[l.Peer]
		if !known && now.Adjusting {
			continue
		}
		if !known {
			since = at
		}
		if out == nil {
			out = map[string]time.Time{}
		}
		out[l.Peer] = since
	}
	return out
}

// linkDownState returns the fields LinkDownSince and LinkDownOverdue of a new status.
func linkDownState(old *model.ResourceStatus, now *wire.DRBDReport, at time.Time) (since time.Time, overdue bool) {
	if now == nil || !slices.ContainsFunc(now.Links, func(l wire.DRBDLink) bool { return l.State != drbd.Connected }) {
		return time.Time{}, false
	}
	if old == nil || old.LinkDownSince.IsZero() {
		return at, false
	}
	return old.LinkDownSince, old.LinkDownOverdue
}
