package health

import (
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// connectGrace is how long DRBD may take to connect before an alert is raised. Every new replica starts
// disconnected, and DRBD retries every 10 seconds by default.
const connectGrace = 30 * time.Second

// OverdueLinks returns the statuses that MarkOverdueLinks would change, and whether a link is down without being
// marked. Alerts are derived from the state without a clock, so the expiry of connectGrace has to be recorded.
func OverdueLinks(w *model.World, definition string, now time.Time) (out []*model.ResourceStatus, pending bool) {
	for st := range w.ResourceStatus.Under(definition) {
		if st.LinkDownOverdue || st.LinkDownSince.IsZero() {
			continue
		}
		if pending = true; now.Sub(st.LinkDownSince) >= connectGrace {
			out = append(out, st)
		}
	}
	return out, pending
}

// MarkOverdueLinks records which replicas have been disconnected from a peer for too long.
func MarkOverdueLinks(tx *model.Tx, definition string) {
	overdue, _ := OverdueLinks(tx.World, definition, tx.Now)
	for _, st := range overdue {
		next := *st
		next.LinkDownOverdue = true
		tx.SetResourceStatus(&next)
	}
}
