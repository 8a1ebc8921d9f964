package membership

import (
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Reason says why two replicas of a resource are apart.
type Reason string

// Reasons. All but Connected are about one replica of the pair and its peer.
const (
	// Connected: nothing keeps the two apart.
	Connected Reason = ""
	// NoDRBD: the replica has no DRBD that could connect.
	NoDRBD Reason = "no DRBD"
	// Leaving: the replica is being deleted, and its node lets go of it.
	Leaving Reason = "leaving"
	// Inactive: a user has deactivated the replica.
	Inactive Reason = "inactive"
	// NotKnown: the replica is joining, and not every node knows of it yet.
	NotKnown Reason = "not known to all"
	// NoDisks: neither of the two has a disk, so they have nothing to exchange.
	NoDisks Reason = "no disks"
	// NewCopy: a copy was added while the peer's node could not be reached. What is written on
	// the peer would not reach that copy.
	NewCopy = Reason(model.ApartNewCopy)
	// LostDisk: the replica has lost its disk and the peer's node has not heard of it. DRBD
	// there would count the vote of a disk, and could use old data with it.
	LostDisk = Reason(model.ApartLostDisk)
	// NewDisk: the peer is to get a disk and its node has not heard of it. The replica's node
	// would count the vote of that disk, and could use old data with it.
	NewDisk = Reason(model.ApartNewDisk)
	// OldData: the replica's disk has failed, and the peer may lack what was written since.
	// DRBD would count the vote of the failed disk for the peer's data.
	OldData = Reason(model.ApartOldData)
)

// Refuses returns why the node of replica r must not connect to peer, or Connected if it should. Two
// replicas connect only if neither side refuses.
func Refuses(r, peer *model.Resource) Reason {
	switch {
	case r.DRBD == nil:
		return NoDRBD
	case Leaves(r):
		return Leaving
	case r.Inactive:
		return Inactive
	case Joining(r):
		return NotKnown
	case peer.DRBD != nil && Bare(r) && DisklessFor(r, peer):
		return NoDisks
	}
	for _, a := range r.DRBD.Membership.Apart {
		if a.Node == peer.Node {
			return Reason(a.Why)
		}
	}
	return Connected
}
