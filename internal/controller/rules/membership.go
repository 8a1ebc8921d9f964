package rules

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// decideMembership updates the stored state that determines which replicas may connect to each other. No
// other rule changes that state, except when a tiebreaker is deleted. Package membership interprets the state
// and documents the DRBD behavior that it depends on.
func decideMembership(tx *model.Tx, d *model.Definition) {
	for _, r := range replicas(tx, d.Name) {
		if r.DRBD != nil {
			setDeletionDeferred(tx, r, mustDeferDeletion(tx, d, r))
		}
	}
	if d.Deleting != nil {
		return // neither the data nor the votes are needed anymore
	}
	if slices.ContainsFunc(replicas(tx, d.Name), isNewDiskInProgress) {
		hideDisksFromAllNodes(tx, d)
		isolateUnreachableNodes(tx, d)
	}
	hideDisksFromUnreachableNodes(tx, d)
	advanceStages(tx, d)
	updateIsolation(tx, d)
}

// storeMembership stores the membership state of a replica if it has changed.
func storeMembership(tx *model.Tx, r *model.Resource, m model.Membership) {
	if m.Equal(r.DRBD.Membership) {
		return
	}
	next, drbdState := *r, *r.DRBD
	drbdState.Membership = m
	next.DRBD = &drbdState
	tx.PutResource(&next)
}

// isPendingDiskful reports whether a replica is waiting to start replicating as a diskful replica, because it
// is joining or has requested a disk.
func isPendingDiskful(r *model.Resource) bool {
	return membership.IsJoining(r) || (r.Toggle == model.ToggleAddRequested && r.Deleting == nil)
}

// isNewDiskInProgress reports whether the addition of r's disk is not complete yet: r is joining, is getting
// a disk, or is still isolated from peers that are unaware of a new replica.
func isNewDiskInProgress(r *model.Resource) bool {
	if r.DRBD == nil || r.Deleting != nil || r.Inactive {
		return false
	}
	return isPendingDiskful(r) || replica.IsAddingDisk(r) || len(peersUnawareOfNewReplica(r)) > 0
}

func sameNode(a, b *model.Resource) bool { return model.Key(a.Node) == model.Key(b.Node) }

func hasSkipDisk(r *model.Resource) bool { return prop.IsTrue(r.Props[replica.KeySkipDisk]) }
