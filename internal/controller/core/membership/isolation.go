package membership

import (
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Reason is the reason why two replicas of a resource must not connect.
type Reason string

// Isolation reasons. Each is described from the point of view of one replica of the pair.
const (
	// Connected means that nothing prevents the two replicas from connecting.
	Connected Reason = ""
	// NoDRBD means that the replica has no DRBD layer.
	NoDRBD Reason = "no DRBD"
	// Leaving means that the replica is being deleted and its node is taking it down.
	Leaving Reason = "leaving"
	// Inactive means that a user has deactivated the replica.
	Inactive Reason = "inactive"
	// UnknownToPeers means that the replica is joining and some nodes do not have it in their configuration
	// yet.
	UnknownToPeers Reason = "unknown to peers"
	// NoDisks means that both replicas are diskless and have no vote, so they have nothing to exchange.
	NoDisks Reason = "no disks"
	// PeerUnawareOfNewReplica means that a diskful replica was added while the peer's node was unreachable.
	// Writes on the peer would not reach the new replica.
	PeerUnawareOfNewReplica = Reason(model.IsolationUnawareOfNewReplica)
	// PeerUnawareOfRemovedDisk means that the replica has become diskless and the peer's node does not know
	// that yet. DRBD on the peer would count a diskful vote for the replica and could gain quorum for stale
	// data.
	PeerUnawareOfRemovedDisk = Reason(model.IsolationUnawareOfRemovedDisk)
	// PeerUnawareOfOwnDisk means that the peer is getting a disk, but the peer's own node has not received
	// that instruction yet. The replica's node would count the vote of that disk and could gain quorum for
	// stale data.
	PeerUnawareOfOwnDisk = Reason(model.IsolationUnawareOfOwnDisk)
	// PeerMayBeStale means that the replica's disk has failed and the peer may have missed writes. If the two
	// connected, the vote of the failed disk could give the peer quorum for its stale data.
	PeerMayBeStale = Reason(model.IsolationStaleData)
	// PeerWasOvertaken means that another node has taken over from the peer, which was a diskless Primary. The
	// satellites begin this isolation and the next one, so IsolationReason does not return them.
	PeerWasOvertaken Reason = "former Primary"
	// PeerMissedTakeover means that the peer is a disk that may still be connected to such a former Primary.
	PeerMissedTakeover Reason = "missed takeover"
)

// IsolationReason returns the reason why the node of r must not connect to peer, or Connected if it should
// connect. Two replicas connect only if neither side has a reason for isolation.
func IsolationReason(r, peer *model.Resource) Reason {
	switch {
	case r.DRBD == nil:
		return NoDRBD
	case IsLeaving(r):
		return Leaving
	case r.Inactive:
		return Inactive
	case IsJoining(r):
		return UnknownToPeers
	case peer.DRBD != nil && IsFullyDiskless(r) && hasNothingToExchange(r, peer):
		return NoDisks
	}
	for _, isolation := range r.DRBD.Membership.Isolated {
		if isolation.Node == peer.Node {
			return Reason(isolation.Reason)
		}
	}
	return Connected
}

// hasNothingToExchange reports whether the diskless replica r needs no connection to peer.
func hasNothingToExchange(r, peer *model.Resource) bool {
	return IsDisklessForPeer(r, peer) && !drbd.DisklessPairConnects(r.DRBD.HasVote(), peer.DRBD.HasVote())
}
