package replica

import (
	"fmt"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// UnusableReason returns why DRBD would refuse to open a running replica for writing even if no other node used
// it, or "".
func UnusableReason(w *model.World, r *model.Resource) string {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	if !ok || st.DRBD == nil {
		return ""
	}
	if desired.HasWithheldVolume(w, r) {
		return "the node has not added the new volume"
	}
	for _, vs := range st.Volumes {
		if vs.DRBD == nil {
			continue
		}
		peerHasData := slices.ContainsFunc(st.DRBD.Links, func(l link.DRBDLink) bool {
			return PeerVolume(l, vs.Number).Disk == drbd.DiskUpToDate
		})
		switch {
		case vs.DiskState != drbd.DiskUpToDate && !peerHasData:
			return fmt.Sprintf("volume %d is not connected to UpToDate data", vs.Number)
		case vs.DRBD.Quorum != nil && !*vs.DRBD.Quorum:
			return fmt.Sprintf("volume %d has no quorum", vs.Number)
		}
	}
	return ""
}

// IsConnecting reports whether a replica is expected to start replicating with another peer shortly. Until then,
// it may have no quorum, and its writes do not reach that peer.
func IsConnecting(w *model.World, r *model.Resource) bool {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	if !ok || st.DRBD == nil || !mayConnect(w, r) {
		return false
	}
	return slices.ContainsFunc(st.DRBD.Links, func(l link.DRBDLink) bool {
		peer, isExpected := expectedPeer(w, r, l.Peer)
		if !isExpected {
			return false
		}
		if l.State != drbd.Connected {
			return !st.LinkDownOverdue
		}
		return slices.ContainsFunc(l.Volumes, func(v link.DRBDPeerVolume) bool {
			other, has := peer.Volume(v.Number)
			isAdded := has && other.HotAdd != model.HotAddQueued
			return (isAdded && v.Replication == "Off") || drbd.IsStartingSync(v.Replication)
		})
	})
}

// AreConnecting reports whether IsConnecting is true for any replica of a definition.
func AreConnecting(w *model.World, definition string) bool {
	return slices.ContainsFunc(Replicas(w, definition), func(r *model.Resource) bool { return IsConnecting(w, r) })
}

// AreCutOff reports whether no disk of a definition is usable, and a connection that could change this is missing.
func AreCutOff(w *model.World, definition string) (areCutOff bool) {
	for r := range w.Resources.Under(definition) {
		if !HasActiveDisk(r) {
			continue
		}
		if UnusableReason(w, r) == "" && w.Online(r.Node) {
			return false
		}
		st, isKnown := w.ResourceStatus.Get(r.Definition, r.Node)
		isDown := func(l link.DRBDLink) bool { return l.State != drbd.Connected }
		if isKnown && st.DRBD != nil && slices.ContainsFunc(st.DRBD.Links, isDown) {
			areCutOff = true
		}
	}
	return areCutOff
}

func mayConnect(w *model.World, r *model.Resource) bool {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	hasFailed := ok && st.Progress == model.ProgressFailed
	isActive := r.DRBD != nil && r.Deleting == nil && !r.Inactive
	return isActive && !hasFailed && w.Online(r.Node)
}

// PeerVolume returns the state of a volume on a peer, or the zero value.
func PeerVolume(l link.DRBDLink, number int) link.DRBDPeerVolume {
	if i := slices.IndexFunc(l.Volumes, func(v link.DRBDPeerVolume) bool { return v.Number == number }); i >= 0 {
		return l.Volumes[i]
	}
	return link.DRBDPeerVolume{}
}

// UnreachedPeers returns the replicas on online nodes to which a replica should be connected but is not.
func UnreachedPeers(w *model.World, r *model.Resource) (peers []*model.Resource) {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	if !ok || st.DRBD == nil {
		return nil
	}
	for _, l := range st.DRBD.Links {
		if peer, isExpected := expectedPeer(w, r, l.Peer); isExpected && l.State != drbd.Connected {
			peers = append(peers, peer)
		}
	}
	return peers
}

// expectedPeer returns the replica on a node, and whether r should be connected to it.
func expectedPeer(w *model.World, r *model.Resource, node string) (*model.Resource, bool) {
	peer, exists := w.Resources.Get(r.Definition, node)
	return peer, exists && mayConnect(w, peer) && membership.IsolationReason(r, peer) == membership.Connected
}
