package page

import (
	"fmt"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// DRBDLink is the state of a DRBD connection as one node reports it.
type DRBDLink struct {
	Node, Peer, State string
	TLS               bool
	// Replication is the replication state of the first volume. OutOfSyncKiB is the total for all volumes.
	Replication  string
	OutOfSyncKiB int64
}

// drbdLinks returns the connections of a volume with DRBD's own state names.
func drbdLinks(w *model.World, volume string) []DRBDLink {
	var out []DRBDLink
	for st := range w.ResourceStatus.Under(volume) {
		if st.DRBD == nil || !w.Online(st.Node) {
			continue
		}
		for _, l := range st.DRBD.Links {
			row := DRBDLink{Node: st.Node, Peer: l.Peer, State: l.State, TLS: l.TLS}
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

// describeTLS returns how many of a replica's connections its kernel encrypts, such as "TLS 2/2", or "" if none.
func describeTLS(w *model.World, r *model.Resource) string {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	if !ok || st.DRBD == nil || !w.Online(r.Node) {
		return ""
	}
	encrypted := 0
	for _, l := range st.DRBD.Links {
		if l.TLS {
			encrypted++
		}
	}
	if encrypted == 0 {
		return ""
	}
	return fmt.Sprintf("TLS %d/%d", encrypted, len(st.DRBD.Links))
}
