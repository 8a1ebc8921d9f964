package page

import (
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// DRBDLink is what one node's DRBD says of its connection to another node.
type DRBDLink struct {
	Node, Peer, State string
	// Replication is that of the first volume, OutOfSyncKiB that of all.
	Replication  string
	OutOfSyncKiB int64
}

// drbdLinks lists the connections as DRBD names their states.
func drbdLinks(w *model.World, volume string) []DRBDLink {
	var out []DRBDLink
	for st := range w.ResourceStatus.Under(volume) {
		if st.DRBD == nil || !w.Online(st.Node) {
			continue
		}
		for _, l := range st.DRBD.Links {
			row := DRBDLink{Node: st.Node, Peer: l.Peer, State: l.State}
			for i, v := range l.Volumes {
				if i == 0 {
					row.Replication = v.Replication
				}
				row.OutOfSyncKiB += v.OutOfSyncKiB
			}
			out = append(out, row)
		}
	}
	return out
}
