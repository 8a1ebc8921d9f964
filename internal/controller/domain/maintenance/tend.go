package maintenance

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Tend does what is due now, and says what was done, for the log.
func Tend(tx *model.Tx) []string {
	for _, n := range slices.Collect(tx.Nodes.All) {
		// A node that is being deleted may have kept the last copy of a resource.
		if n.Evacuating || n.Deleting != nil {
			Evacuate(tx, n)
		}
	}
	out := EvictAbsent(tx)
	ReplaceEvicted(tx)
	return append(out, GiveDisks(tx)...)
}
