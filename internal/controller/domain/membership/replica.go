package membership

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Out tells whether peers do without a replica: it has let go, or is about to join.
func Out(r *model.Resource) bool {
	return r.DRBD != nil && r.DRBD.Membership.Stage == model.StageOut
}

// Joining tells whether a replica takes no part in replication yet, because there are
// nodes that must know of it first. A kernel that does not would not give it what is
// written there.
func Joining(r *model.Resource) bool {
	return Out(r) && r.Deleting == nil && !r.Inactive
}

// Leaves tells whether the deletion of a replica is under way, and not put off.
func Leaves(r *model.Resource) bool {
	return r.Deleting != nil && (r.DRBD == nil || r.DRBD.Membership.Stage != model.StageStaying)
}

// Stays tells whether a replica that is to be deleted goes on as before: until another copy has
// its data, or, without a disk, while other nodes need its vote.
func Stays(r *model.Resource) bool { return r.Deleting != nil && !Leaves(r) }

// Member tells whether DRBD on the other nodes shall know a replica. A replica that leaves is known
// until it has let go: it may have come into use again, and what is written there until it lets go
// must reach its peers.
func Member(r *model.Resource) bool {
	if r.DRBD == nil || !model.HasLayer(r.Stack, v1.LayerTypeDrbd) {
		return false
	}
	return !Out(r) || Joining(r) && Announced(r)
}

// Votes tells whether DRBD on the other nodes counts a vote for the disk of a replica. An inactive
// replica keeps its place in their metadata.
func Votes(r *model.Resource) bool {
	return Member(r) && !DisklessForAll(r) || r.DRBD != nil && r.Inactive && r.Deleting == nil && !Diskless(r)
}

// Diskless tells whether a replica has no disk as its own node sees it. A disk that is to be added
// counts once peers know of it; a disk that is being removed counts no more.
func Diskless(r *model.Resource) bool {
	switch r.Toggle {
	case model.ToggleAdding:
		return false
	case model.ToggleAddRequested, model.ToggleRemoving:
		return true
	}
	// A requested removal waits, with the disk in use, until another copy is good.
	return r.Diskless != model.Diskful
}

// MayKeep tells whether a replica that is to be diskless may still have a disk that it must not let go
// of: its peers have to have the data first. It is told all that it needs to go on with that disk.
func MayKeep(r *model.Resource) bool {
	return r.Toggle == model.ToggleRemoving || r.Toggle == model.ToggleAddRequested && r.Removals > 0
}

// Bare tells whether a replica has no disk, and none that it may have to keep.
func Bare(r *model.Resource) bool { return Diskless(r) && !MayKeep(r) }

// DisklessForAll tells whether a replica has no disk as all its peers see it. They
// keep its bitmap from before it has a disk until after it has lost it.
func DisklessForAll(r *model.Resource) bool {
	return r.Toggle == model.ToggleNone && r.Diskless != model.Diskful || r.Toggle == model.ToggleAddRequested && !Announced(r)
}

// DisklessFor tells whether a replica has no disk as one of its peers sees it.
func DisklessFor(peer, r *model.Resource) bool {
	return DisklessForAll(r) || r.Toggle == model.ToggleAddRequested && unannounced(r, peer.Node)
}

// Announced tells whether nodes are told of the disk that a replica is to get, if only some.
func Announced(r *model.Resource) bool { return !unannounced(r, model.Everybody) }

func unannounced(r *model.Resource, node string) bool {
	return r.DRBD != nil && slices.Contains(r.DRBD.Membership.Unannounced, node)
}
