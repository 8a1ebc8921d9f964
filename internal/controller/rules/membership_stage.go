package rules

import (
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/resource/lifecycle"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// advanceStages moves replicas between the stages "member" and "excluded". A joining replica becomes a member
// once all peers know about it. A deleted or deactivated replica is excluded once it is down: an online node
// reports that itself, and for an offline node the peers must report that DRBD is disconnected. A deleted
// replica on an online node is never excluded, because it is removed as soon as it is down.
func advanceStages(tx *model.Tx, d *model.Definition) {
	for _, r := range replicas(tx, d.Name) {
		if r.DRBD == nil {
			continue
		}
		m, excluded := r.DRBD.Membership, membership.IsExcluded(r)
		switch leaving := r.Deleting != nil || r.Inactive; {
		case leaving && !excluded && isDown(tx, r):
			m.Stage = model.StageExcluded
		case !leaving && excluded && !mustWaitToJoin(tx, r):
			m.Stage = model.StageMember
		}
		storeMembership(tx, r, m)
	}
}

func isDown(tx *model.Tx, r *model.Resource) bool {
	if tx.Online(r.Node) {
		st, ok := replica.CurrentStatus(tx.World, r)
		reportedDown := ok && st.Progress == model.ProgressReady && st.DRBD == nil
		return r.Inactive && reportedDown
	}
	return !membership.IsDeletionDeferred(r) && replica.IsConfirmedDisconnected(tx.World, r)
}

// mustWaitToJoin reports whether a diskful replica is still waiting for other nodes to know about it. A
// diskless replica cannot have stale data and never waits.
func mustWaitToJoin(tx *model.Tx, r *model.Resource) bool {
	return replica.NeedsMetadata(r) && !lifecycle.MayJoin(tx.World, r)
}
