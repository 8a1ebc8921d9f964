package drbd

// A diskless node learns the size of a volume from its peers, which send it when replication starts. DRBD 9.3.3 deletes
// a minor even if a peer refuses to stop replicating. If the minor is created again, that peer sees no start and sends
// nothing. The device then has the size 0, although all states are normal. A new connection repeats the handshake.

import (
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// missingSizes returns the diskless volumes that have no size, each with one peer that should have sent it. That peer
// is the Primary only if there is no other, because the Primary may need the connection for its quorum.
func missingSizes(s State) map[Stall]bool {
	out := map[Stall]bool{}
	for n, d := range s.Devices {
		if d.Disk != drbd.DiskDiskless || d.SizeKiB > 0 {
			continue
		}
		peers := slices.DeleteFunc(slices.Sorted(maps.Keys(s.Connections)), func(id int) bool {
			peer := s.Connections[id].Volumes[n]
			return peer.Replication != "Established" || peer.Disk != drbd.DiskUpToDate
		})
		if len(peers) == 0 {
			continue
		}
		isSecondary := func(id int) bool { return s.Connections[id].PeerRole != drbd.RolePrimary }
		secondary := slices.IndexFunc(peers, isSecondary)
		out[Stall{Volume: n, Peer: peers[max(0, secondary)], IsSizeMissing: true}] = true
	}
	return out
}
