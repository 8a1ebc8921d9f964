package replica

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// ResyncLimit returns how many replicas background work may copy to or from a node at a time.
func ResyncLimit(w *model.World, node string) int {
	const defaultLimit = 2
	return prop.Int(prop.KeyMoveMaxPerNode, defaultLimit, w.NodeScope(node).NodeOptions()...)
}

// Resyncs returns the replicas that are being filled on a node, or to replace one of its disks. A replica that is
// offline, has failed or makes no attempt to resync is not included, so that it cannot delay other work forever.
func Resyncs(w *model.World, node string) (targets []*model.Resource) {
	for own := range w.ResourcesOn(node) {
		for r := range w.Resources.Under(own.Definition) {
			isRelated := r == own || model.Key(r.Props[KeyMigrateFrom]) == model.Key(node)
			if isRelated && isBeingFilled(w, r) {
				targets = append(targets, r)
			}
		}
	}
	return targets
}

func isBeingFilled(w *model.World, r *model.Resource) bool {
	if _, isRunning := ResyncProgress(w, r.Definition, r.Node); isRunning {
		return true
	}
	st, isReported := w.ResourceStatus.Get(r.Definition, r.Node)
	isNew := r.Created == nil || IsAddingDisk(r) || membership.IsJoining(r)
	isStarting := isNew && (!isReported || st.Problem == nil)
	if !isStarting || !w.Online(r.Node) || r.DRBD == nil {
		return false
	}
	unaware, withoutQuorum := BlockingNodes(w, r)
	isBlocked := len(withoutQuorum) > 0 || slices.ContainsFunc(unaware, func(n string) bool { return !w.Online(n) })
	return !isBlocked && WillBeDiskful(w, r) && OtherUpToDate(w, r.Definition, r.Node) != nil
}

// ResyncProgress returns the progress of the resync to the replica on a node, if one is running.
func ResyncProgress(w *model.World, resource, node string) (percent int, isRunning bool) {
	st, ok := w.ResourceStatus.Get(resource, node)
	if !ok || st.DRBD == nil || !w.Online(node) {
		return 0, false
	}
	for _, l := range st.DRBD.Links {
		for _, v := range l.Volumes {
			if v.Replication == drbd.SyncTarget {
				return min(max(int(v.DonePercent), 0), 99), true
			}
		}
	}
	return 0, false
}

// UpToDateCount returns the number of a definition's replicas that are known to be UpToDate.
func UpToDateCount(w *model.World, definition string) (n int) {
	for r := range w.Resources.Under(definition) {
		if IsUpToDate(w, r) {
			n++
		}
	}
	return n
}
