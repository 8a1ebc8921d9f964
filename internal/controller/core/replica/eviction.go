package replica

import (
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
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

// EvictedLastDisk returns a disk that an eviction has deactivated, if the resource has no active disk left, or nil.
func EvictedLastDisk(w *model.World, definition string) *model.Resource {
	rs := Replicas(w, definition)
	if slices.ContainsFunc(rs, HasActiveDisk) {
		return nil
	}
	for _, r := range slices.Concat(membership.LoneDisks(w, definition), rs) {
		wasInService := r.Deleting == nil && len(r.Volumes) > 0 && r.Props[KeyWasInactive] == ""
		if n, ok := w.Nodes.Get(r.Node); ok && n.Evicted && wasInService && membership.KeepsReplicatedDisk(r) {
			return r
		}
	}
	return nil
}
