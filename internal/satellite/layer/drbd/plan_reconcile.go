package drbd

// After the loss of a Primary, its diskful peers are Consistent until they have compared its last writes. DRBD 9.3.3
// skips that reconciliation if any volume of the resource is Inconsistent or resyncing, but keeps waiting for it. No
// cluster manager then promotes the resource. The handshake of a new connection makes up for it.

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// pendingReconciliations returns the volumes and peers for which DRBD may be waiting in vain.
func pendingReconciliations(s State) map[Stall]bool {
	if len(s.Devices) < 2 || s.hasPrimary() || s.isOpen() {
		return nil
	}
	out, hasLostPeer := map[Stall]bool{}, false
	for id, l := range s.Connections {
		hasLostPeer = hasLostPeer || l.Connection != drbd.Connected
		for n, peer := range l.Volumes {
			isHeld := s.Devices[n].Disk == drbd.DiskConsistent && s.Devices[n].Quorum != drbd.No
			if isHeld && peer.Disk == drbd.DiskConsistent && peer.Replication == "Established" {
				out[Stall{Volume: n, Peer: id, IsReconciliation: true}] = true
			}
		}
	}
	if !hasLostPeer {
		return nil
	}
	return out
}

// usesFencing reports whether disks are meant to stay Consistent until a lost peer has been fenced.
func (p *planner) usesFencing() bool {
	isFencing := func(o Option) bool { return o.Name == "fencing" && o.Value != "dont-care" }
	return slices.ContainsFunc(p.w.Resource.Net, isFencing) ||
		slices.ContainsFunc(p.w.Resource.Connections, func(c Connection) bool {
			return slices.ContainsFunc(c.Net, isFencing)
		})
}
