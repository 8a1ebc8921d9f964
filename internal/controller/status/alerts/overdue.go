package alerts

import (
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// connectGrace is how long DRBD may take to connect before an alert is raised. Every new replica starts
// disconnected, and DRBD retries every 10 seconds by default.
const connectGrace = 30 * time.Second

// OverdueLinks returns the statuses that MarkOverdueLinks would change. Alerts are derived from the state
// without a clock, so the expiry of connectGrace has to be recorded in the state.
func OverdueLinks(w *model.World, now time.Time) (out []*model.ResourceStatus) {
	for st := range w.ResourceStatus.All {
		if !st.LinkDownOverdue && !st.LinkDownSince.IsZero() && now.Sub(st.LinkDownSince) >= connectGrace {
			out = append(out, st)
		}
	}
	return out
}

// MarkOverdueLinks records which replicas have been disconnected from a peer for too long.
func MarkOverdueLinks(tx *model.Tx) error {
	for _, st := range OverdueLinks(tx.World, tx.Now) {
		next := *st
		next.LinkDownOverdue = true
		tx.SetResourceStatus(&next)
	}
	return nil
}
