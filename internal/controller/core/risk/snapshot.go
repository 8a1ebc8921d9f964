package risk

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// soleSnapshot returns the newest snapshot of a resource without replicas, if only one node has it. Such a snapshot
// is all that a second site can fail over to. s is nil otherwise.
func soleSnapshot(w *model.World, d *model.Definition) (s *model.SnapshotDefinition, node string) {
	for range w.Resources.Under(d.Name) {
		return nil, ""
	}
	var nodes []string
	for other := range w.UserSnapshots(d.Name) {
		complete := completeNodes(other)
		if len(complete) > 0 && (s == nil || other.DataTime().After(*s.DataTime())) {
			s, nodes = other, complete
		}
	}
	if len(nodes) != 1 {
		return nil, ""
	}
	return s, nodes[0]
}

// SoleSnapshots returns, by node, the resources whose data is a snapshot on only that node.
func SoleSnapshots(w *model.World) map[string][]string {
	out := map[string][]string{}
	for d := range w.Definitions.All {
		if s, node := soleSnapshot(w, d); s != nil && d.Deleting == nil {
			out[node] = append(out[node], d.Name)
		}
	}
	return out
}

// completeNodes returns the nodes on which a snapshot can be restored.
func completeNodes(s *model.SnapshotDefinition) (nodes []string) {
	for _, part := range s.Nodes {
		if s.Deleting == nil && part.Deleting == nil && part.Created != nil {
			nodes = append(nodes, part.Node)
		}
	}
	return nodes
}

// ofSoleSnapshot returns the tolerance of a resource whose data is a snapshot on one node.
func ofSoleSnapshot(s *model.SnapshotDefinition, node string) Tolerance {
	return Tolerance{Level: v1.ToleratesNothing, Limit: describe.NodeName(node),
		Impact: Impact{Outcome: v1.FailureNoData, Cause: "its newest snapshot, '" + s.Name + "', cannot be restored"}}
}
