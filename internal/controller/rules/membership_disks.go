package rules

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// withholdDisks calls withholdDisk for every replica that introduces a disk.
func withholdDisks(tx *model.Tx, d *model.Definition) {
	for _, r := range replicas(tx, d.Name) {
		if isIntroducingDisk(r) {
			withholdDisk(tx, r)
		}
	}
}

// withholdDisk delays the announcement of an empty disk to all nodes while a node with data has no quorum, or
// would lose quorum by counting a disk that is not present yet. The replica first participates as diskless,
// so that its vote is present as soon as it counts.
//
// A replica that was waiting to join with its disk is converted to a diskless replica, even if its peers
// already know about it, because it has never been up. The conversion waits while only some nodes have
// quorum, because the replica would connect nodes that must remain separated.
func withholdDisk(tx *model.Tx, r *model.Resource) {
	previous, known := tx.Base().Resources.Get(r.Definition, r.Node)
	justRequested := !known || !isPendingDiskful(previous)
	joinsWithDisk := membership.IsJoining(r)
	pendingEmpty := isPendingDiskful(r) && replica.StartsEmpty(r)
	notAnnounced := justRequested || !membership.IsDiskAnnounced(r)
	canWithhold := notAnnounced || joinsWithDisk
	withheld := pendingEmpty && canWithhold && endangersQuorum(tx.World, r)
	// A quorum that depends on the tiebreaker cannot be regained once it is lost, so the announcement also
	// waits until it is known whether an offline node still replicates.
	undecided := pendingEmpty && notAnnounced && len(replica.NodesAtRiskOfLosingQuorum(tx.World, r)) > 0
	next, m := *r, r.DRBD.Membership
	m.Unannounced = unannouncedList(withheld || undecided, m.Unannounced)
	if withheld && joinsWithDisk && !replica.IsPartitioned(tx.World, r.Definition, r.Node) {
		m.Stage = model.StageMember
		next.Toggle, next.ToggleTo, next.Diskless = model.ToggleAddRequested, model.Diskful, model.DRBDDiskless
	}
	storeMembership(tx, &next, m)
}

// endangersQuorum reports whether a node with data has no quorum, or would lose it if the vote of r's empty
// disk counted now.
func endangersQuorum(w *model.World, r *model.Resource) bool {
	return len(replica.NodesWithoutQuorum(w, r.Definition, r.Node))+len(replica.NodesLosingQuorum(w, r)) > 0
}

// hideDisks withholds the announcement of an empty disk from unreachable diskful nodes until they have quorum
// again. A node that returns with stale data would otherwise count the vote of a disk that is not present,
// and could gain quorum for that data.
func hideDisks(tx *model.Tx, d *model.Definition) {
	for _, r := range replicas(tx, d.Name) {
		if r.DRBD == nil {
			continue
		}
		var hidden []string
		if r.Toggle == model.ToggleAddRequested && isPendingDiskful(r) && replica.StartsEmpty(r) {
			for _, o := range replicas(tx, r.Definition) {
				if !sameNode(o, r) && mustHideFrom(tx.World, r, o) {
					hidden = append(hidden, o.Node)
				}
			}
		}
		m := r.DRBD.Membership
		m.Unannounced = unannouncedList(!membership.IsDiskAnnounced(r), hidden)
		storeMembership(tx, r, m)
	}
}

func mustHideFrom(w *model.World, r, o *model.Resource) bool {
	participates := o.DRBD != nil && !o.Inactive && !membership.IsLeaving(o)
	hasData := len(o.Volumes) > 0 && o.Diskless == model.Diskful && !hasSkipDisk(o)
	if !participates || !hasData {
		return false
	}
	wasHidden := slices.Contains(r.DRBD.Membership.Unannounced, o.Node)
	return replica.IsUnreachable(w, o) || (wasHidden && !replica.HasQuorum(w, o))
}

// unannouncedList builds the list of nodes to which an empty disk is not announced.
func unannouncedList(allNodes bool, nodes []string) []string {
	var out []string
	if allNodes {
		out = append(out, model.AllNodes)
	}
	for _, n := range nodes {
		if n != model.AllNodes {
			out = append(out, n)
		}
	}
	return out
}
