package drbd

// After the loss of a Primary, its diskful peers are Consistent until they have compared its last writes. DRBD 9.3.3
// skips that reconciliation if any volume of the resource is Inconsistent or resyncing, but keeps waiting for it. No
// cluster manager then promotes the resource. The handshake of a new connection makes up for it.
//
// A promotion waits for the reconciliation, for twice the auto-promote-timeout. After that, DRBD treats it as forced,
// and declares even Inconsistent volumes UpToDate. So the new connection must come first.

import (
	"slices"
	"strconv"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// promotionTimeout is the auto-promote-timeout of a resource with several volumes. DRBD's default is two seconds.
const promotionTimeout = 2 * negotiationTimeout

// extendPromotionTimeout makes a promotion outlast a skipped reconciliation, unless the user has set the timeout.
func (r *Resource) extendPromotionTimeout() {
	const name, unit = "auto-promote-timeout", time.Second / 10
	isSet := slices.ContainsFunc(r.Options, func(o Option) bool { return o.Name == name })
	if len(r.Volumes) > 1 && !isSet && !r.usesFencing() {
		r.Options = append(r.Options, Option{Name: name, Value: strconv.Itoa(int(promotionTimeout / unit))})
	}
}

// pendingReconciliations returns the volumes and peers for which DRBD may be waiting in vain. A device may be
// open meanwhile, because DRBD also counts the processes that wait for its data.
func pendingReconciliations(s State) map[Stall]bool {
	if len(s.Devices) < 2 || s.hasPrimary() {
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
func (r *Resource) usesFencing() bool {
	isFencing := func(o Option) bool { return o.Name == "fencing" && o.Value != "dont-care" }
	return slices.ContainsFunc(r.Net, isFencing) ||
		slices.ContainsFunc(r.Connections, func(c Connection) bool {
			return slices.ContainsFunc(c.Net, isFencing)
		})
}
