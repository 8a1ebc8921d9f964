package plan

import (
	"cmp"
	"slices"
	"time"

	api "github.com/holdfast-storage/holdfast/api/v1"
	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
)

// NodesQueuedAhead returns the nodes whose evacuation must finish before that of node can start. Nodes are
// evacuated in the order of their deletion, at most limit at a time. A limit of 0 means no limit.
func NodesQueuedAhead(all []v1.LinstorSatellite, node string, limit int32) []string {
	var leaving []v1.LinstorSatellite
	for _, s := range all {
		if s.DeletionTimestamp != nil && s.Spec.DeletionPolicy == "Evacuate" {
			leaving = append(leaving, s)
		}
	}
	slices.SortFunc(leaving, func(a, b v1.LinstorSatellite) int {
		return cmp.Or(a.DeletionTimestamp.Compare(b.DeletionTimestamp.Time), cmp.Compare(a.Name, b.Name))
	})
	position := slices.IndexFunc(leaving, func(s v1.LinstorSatellite) bool { return s.Name == node })
	if limit <= 0 || position < int(limit) {
		return nil
	}
	var out []string
	for _, s := range leaving[:position-int(limit)+1] {
		out = append(out, s.Name)
	}
	return out
}

// snapshotRetryInterval keeps an evacuation from repeating a failed transfer all the time.
const snapshotRetryInterval = 10 * time.Minute

// RecentSnapshotMove returns a move that is running or has just failed for the resource of a snapshot, or nil.
func RecentSnapshotMove(all []api.Operation, snapshots []api.Snapshot, now time.Time) *api.Operation {
	for _, op := range all {
		hasJustFailed := op.State == api.OperationFailed && now.Sub(time.UnixMilli(op.Ended)) < snapshotRetryInterval
		concerns := func(s api.Snapshot) bool { return slices.Contains(op.Resources, s.ResourceName) }
		isRecent := op.State == api.OperationRunning || hasJustFailed
		if op.Kind == "snapshot-move" && isRecent && slices.ContainsFunc(snapshots, concerns) {
			return &op
		}
	}
	return nil
}
