package maintenance

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// NodesNeedAttention reports whether MaintainNodes may have something to do, now or after some time.
func NodesNeedAttention(w *model.World) bool {
	return slices.ContainsFunc(slices.Collect(w.Nodes.All), func(n *model.Node) bool {
		_, mayBeEvicted := replica.EvictionTime(w, n)
		return mayBeEvicted || replica.IsNodeVacating(w, n.Name)
	})
}

// MaintainNodes continues evacuations and evicts offline nodes. It returns log messages that describe its actions.
func MaintainNodes(tx *model.Tx) []string {
	for _, n := range slices.Collect(tx.Nodes.All) {
		// A node that is being deleted may still hold the last diskful replica of a resource.
		if n.Evacuating || n.Deleting != nil {
			Evacuate(tx, n)
		}
	}
	out := EvictOfflineNodes(tx)
	ReplaceEvicted(tx)
	return out
}
