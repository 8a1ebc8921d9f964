package replica

import "github.com/holdfast-storage/holdfast/internal/shared/model"

// KeyMinimumRedundancy is DRBD's option for the number of UpToDate replicas without which I/O stops.
const KeyMinimumRedundancy = "DrbdOptions/Resource/quorum-minimum-redundancy"

// RemovalBlocker returns why the disk on a node must not be removed automatically, even if other replicas are
// UpToDate, or nil if it may be removed. An empty node stands for any node.
func RemovalBlocker(w *model.World, definition, node string) *Blocker {
	if d, ok := w.Definitions.Get(definition); ok && w.ReplicasMayDiffer(d) {
		return Blocked("a scrub has found that the replicas differ", "Repair them; see 'scrub status "+d.Name+"'.")
	}
	for r := range w.Resources.Under(definition) {
		if model.Key(r.Node) != model.Key(node) && w.InMaintenance(r.Node) {
			return Blocked("node '"+r.Node+"' is in maintenance mode", "Run 'node maintenance exit "+r.Node+"'.")
		}
	}
	return nil
}
