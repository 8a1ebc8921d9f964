package membership

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// IsExcluded reports whether the peers do not replicate with r, because r has been taken down or has not joined
// yet.
func IsExcluded(r *model.Resource) bool {
	return r.DRBD != nil && r.DRBD.Membership.Stage == model.StageExcluded
}

// IsJoining reports whether r must wait until the other nodes have it in their DRBD configuration before it
// replicates. A node that does not know about r would not replicate its writes to r.
func IsJoining(r *model.Resource) bool {
	return IsExcluded(r) && r.Deleting == nil && !r.Inactive
}

// IsLeaving reports whether r is being deleted and the deletion is not deferred.
func IsLeaving(r *model.Resource) bool {
	return r.Deleting != nil && (r.DRBD == nil || r.DRBD.Membership.Stage != model.StageDeletionDeferred)
}

// IsDeletionDeferred reports whether r is marked for deletion but keeps running as before. It does so while
// other nodes need its vote, and a diskful replica also until another replica has its data.
func IsDeletionDeferred(r *model.Resource) bool { return r.Deleting != nil && !IsLeaving(r) }

// IsInPeerConfig reports whether the other nodes should have r in their DRBD configuration. A joining replica
// is added before it comes up. A leaving replica is kept until it is down, because an application may have
// opened it again and those writes must still reach the peers.
func IsInPeerConfig(r *model.Resource) bool {
	if r.DRBD == nil || !model.HasLayer(r.Stack, v1.LayerTypeDrbd) {
		return false
	}
	return !IsExcluded(r) || (IsJoining(r) && IsDiskVisible(r))
}

// HasDiskVote reports whether DRBD on the other nodes counts r as a diskful voter. An inactive replica keeps
// its bitmap slot in their metadata, and with it its vote.
func HasDiskVote(r *model.Resource) bool {
	if IsInPeerConfig(r) && !IsDisklessForAllPeers(r) {
		return true
	}
	deactivated := r.DRBD != nil && r.Inactive && r.Deleting == nil
	return deactivated && !IsDiskless(r)
}

// InactiveVoters returns the nodes whose deactivated or evicted disks count as missing votes.
func InactiveVoters(w *model.World, definition string) (nodes []string) {
	for r := range w.Resources.Under(definition) {
		if r.Inactive && HasDiskVote(r) {
			nodes = append(nodes, r.Node)
		}
	}
	return nodes
}

// IsDiskless reports whether r is diskless from the point of view of its own node. A replica that is getting
// a disk becomes diskful once the peers know about the disk. A replica that is losing its disk becomes
// diskless when the removal starts.
func IsDiskless(r *model.Resource) bool {
	switch r.Toggle {
	case model.ToggleAdding:
		return false
	case model.ToggleAddRequested, model.ToggleRemoving:
		return true
	}
	// While a removal is only requested, the disk stays in use until another replica is UpToDate.
	return r.Diskless != model.Diskful
}

// MayRetainDisk reports whether a replica that is becoming diskless may still have a disk that it must not
// release until its peers have the data. Its instruction includes everything it needs to keep using that
// disk.
func MayRetainDisk(r *model.Resource) bool {
	return r.Toggle == model.ToggleRemoving || (r.Toggle == model.ToggleAddRequested && r.MayHaveFormerDisk)
}

// IsFullyDiskless reports whether r is diskless and has no former disk that it may have to retain.
func IsFullyDiskless(r *model.Resource) bool { return IsDiskless(r) && !MayRetainDisk(r) }

// IsDisklessForAllPeers reports whether all peers see r as diskless. Peers keep a bitmap for r from before
// its disk is added until after the disk is removed.
func IsDisklessForAllPeers(r *model.Resource) bool {
	if r.Toggle == model.ToggleNone {
		return r.Diskless != model.Diskful
	}
	return IsCancelingHiddenDisk(r) || (r.Toggle == model.ToggleAddRequested && !IsDiskVisible(r))
}

// IsCancelingHiddenDisk reports whether r is removing a disk that no peer has ever counted, and that has no data.
func IsCancelingHiddenDisk(r *model.Resource) bool {
	return r.Toggle == model.ToggleRemoving && !IsDiskVisible(r)
}

// IsDisklessForPeer reports whether the given peer sees r as diskless.
func IsDisklessForPeer(peer, r *model.Resource) bool {
	return IsDisklessForAllPeers(r) || (r.Toggle == model.ToggleAddRequested && isDiskHiddenFrom(r, peer.Node))
}

// IsDiskVisible reports whether the disk that is being added to r belongs in the DRBD configuration of its
// peers. The disk may still be hidden from individual nodes.
func IsDiskVisible(r *model.Resource) bool { return !isDiskHiddenFrom(r, model.AllNodes) }

func isDiskHiddenFrom(r *model.Resource, node string) bool {
	return r.DRBD != nil && slices.Contains(r.DRBD.Membership.DiskHiddenFrom, node)
}
