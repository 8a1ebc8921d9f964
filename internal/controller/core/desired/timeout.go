package desired

import (
	"cmp"
	"strconv"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// StallTimeoutMS returns link.Set.StallTimeoutMS for a node. LINSTOR has one limit for the duration of a command and
// one for its stalls. Holdfast limits only stalls, so the longer of the two applies.
func StallTimeoutMS(w *model.World, node string) (ms int64) {
	const minMS, maxMS = 10_000, 86_400_000 // LVM alone may wait several seconds for a lock
	n, ok := w.Nodes.Get(node)
	if !ok {
		return 0
	}
	for _, key := range []string{prop.KeyCommandTimeout, prop.KeyCommandStallTimeout} {
		if value, _ := strconv.ParseInt(cmp.Or(n.Props[key], w.Props()[key]), 10, 64); value > 0 {
			ms = max(ms, min(value, maxMS), minMS)
		}
	}
	return ms
}
