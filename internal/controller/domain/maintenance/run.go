package maintenance

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// RunDue performs all maintenance that is due and returns log messages that describe its actions.
func RunDue(tx *model.Tx) []string {
	for _, n := range slices.Collect(tx.Nodes.All) {
		// A node that is being deleted may still hold the last diskful replica of a resource.
		if n.Evacuating || n.Deleting != nil {
			Evacuate(tx, n)
		}
	}
	out := EvictOfflineNodes(tx)
	ReplaceEvicted(tx)
	return append(out, AutoDiskful(tx)...)
}
