package backingup

import (
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// KeyMaxTransfers is the property that limits the number of concurrent transfers on a node. A negative value
// means no limit.
const KeyMaxTransfers = "BackupShipping/MaxConcurrentBackupsPerNode"

// StallReason returns why no node with the snapshot of a queued transfer can send it, or "" if one can as soon as it
// is less busy.
func StallReason(w *model.World, t *model.Transfer) string {
	s, ok := w.Snapshots.Get(t.Definition, t.Snapshot)
	sends := t.Kind == model.TransferBackup || t.Kind == model.TransferMove
	if !ok || !sends || t.Phase != model.TransferQueued {
		return ""
	}
	var reasons []string
	for _, n := range s.Nodes {
		switch {
		case t.Kind == model.TransferMove && model.Key(n.Node) != model.Key(t.PreferredNode):
			// Not the source of this move.
		case !w.Online(n.Node):
			reasons = append(reasons, "node '"+n.Node+"' is offline")
		case prop.FirstNonEmpty(KeyMaxTransfers, w.NodeScope(n.Node).NodeOptions()...) == "0":
			reasons = append(reasons, "property "+KeyMaxTransfers+" is 0 on node '"+n.Node+"'")
		default:
			return ""
		}
	}
	return strings.Join(reasons, "; ")
}
