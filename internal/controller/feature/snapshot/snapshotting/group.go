package snapshotting

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// InGroup returns the snapshots that are being taken at the same point in time for an operation. The group is
// named by the ID of the operation.
func InGroup(w *model.World, group string) []*model.SnapshotDefinition {
	op, ok := w.Operations.Get(group)
	if !ok {
		return nil
	}
	var out []*model.SnapshotDefinition
	for _, name := range op.Resources {
		for s := range w.Snapshots.Under(name) {
			if s.Group == group {
				out = append(out, s)
			}
		}
	}
	return out
}

// UnacknowledgedNodes returns the nodes that have been instructed to take a snapshot of the group and have
// not acknowledged that instruction yet.
func UnacknowledgedNodes(w *model.World, group string) []string {
	var out []string
	for _, s := range InGroup(w, group) {
		for _, n := range s.Nodes {
			in, _ := desired.Snapshots(w, s.Definition, n.Node)
			st, ok := w.SnapshotStatus.Get(s.Definition, n.Node)
			if (!ok || st.Fingerprint != in.Fingerprint) && !slices.Contains(out, n.Node) {
				out = append(out, n.Node)
			}
		}
	}
	return out
}

// MarkComplete records that all nodes have taken a snapshot at the same point in time, while their replicas
// held the same data.
func MarkComplete(tx *model.Tx, s *model.SnapshotDefinition) {
	next := *s
	next.Group, next.ReplicasIdentical, next.Nodes = "", true, slices.Clone(s.Nodes)
	now := tx.Now
	for i := range next.Nodes {
		if next.Nodes[i].Deleting == nil {
			next.Nodes[i].Created = &now
		}
	}
	tx.PutSnapshot(&next)
}

// Abort deletes a snapshot on all of its nodes, for example because it could not be taken on all of them at
// the same point in time.
func Abort(tx *model.Tx, s *model.SnapshotDefinition) {
	next := *s
	next.Group = ""
	var nodes []string
	for _, n := range s.Nodes {
		nodes = append(nodes, n.Node)
	}
	Delete(tx, &next, nodes...)
}

// IsReachable reports whether the satellite of a replica is online.
func IsReachable(w *model.World, r *model.Resource) bool { return w.Online(r.Node) }
