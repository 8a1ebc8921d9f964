package replica

import (
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// KeyWasInactive marks a replica that was already inactive when its node was evicted.
const KeyWasInactive = "Internal/InactiveBeforeEviction"

// Properties that control automatic eviction.
const (
	keyEvictAllow = "DrbdOptions/AutoEvictAllowEviction"
	keyEvictAfter = "DrbdOptions/AutoEvictAfterTime"

	defaultEvictMinutes = 60
)

// EvictionTime returns when an offline node will be evicted unless it reconnects. It returns false if
// no eviction is scheduled.
func EvictionTime(w *model.World, n *model.Node) (time.Time, bool) {
	if w.ControllerStatus().SafeModeReason != "" {
		return time.Time{}, false // the controller's own stale database may be why the node is offline
	}
	st, ok := w.NodeStatus.Get(n.Name)
	if !ok || st.State != model.ConnOffline || n.Maintenance != nil {
		return time.Time{}, false
	}
	ordinarySatellite := n.Type.HasSatellite() && !n.Type.IsSpecial()
	if n.Evicted || n.Deleting != nil || !ordinarySatellite {
		return time.Time{}, false
	}
	levels := w.NodeScope(n.Name).NodeOptions()
	if !prop.Bool(keyEvictAllow, false, levels...) {
		return time.Time{}, false
	}
	minutes := prop.Int(keyEvictAfter, defaultEvictMinutes, levels...)
	if minutes < 0 {
		minutes = defaultEvictMinutes
	}
	return st.Since.Add(time.Duration(minutes) * time.Minute), true
}
