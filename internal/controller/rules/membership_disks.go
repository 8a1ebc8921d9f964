package rules

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// hideDisksFromAllNodes calls hideDiskFromAllNodes for every replica whose disk is new.
func hideDisksFromAllNodes(tx *model.Tx, d *model.Definition) {
	for _, r := range replicas(tx, d.Name) {
		if isNewDiskInProgress(r) && !membership.IsCancelingHiddenDisk(r) {
			hideDiskFromAllNodes(tx, r)
		}
	}
}

// hideDiskFromAllNodes keeps an empty disk out of the DRBD configuration of all nodes while a node with data
// has no quorum, or could lose quorum by counting a disk that is not connected yet. The replica first
// connects as a diskless replica, so that it is already present when its vote starts to count.
//
// For that purpose, a joining diskful replica is converted to a diskless replica that has requested a disk.
// This is safe even if its peers already know about it, because it has never been up. The conversion waits
// while only some nodes have quorum, because the diskless replica would connect to both partitions and could
// read stale data.
//
// It has no vote until its disk is visible. DRBD counts a diskless peer as missing during the first handshake, which
// can end a quorum that depends on the tiebreaker.
func hideDiskFromAllNodes(tx *model.Tx, r *model.Resource) {
	previous, known := tx.Base().Resources.Get(r.Definition, r.Node)
	justRequested := !known || !isPendingDiskful(previous)
	joinsWithDisk := membership.IsJoining(r)
	pendingEmpty := isPendingDiskful(r) && replica.StartsEmpty(r)
	notVisibleYet := justRequested || !membership.IsDiskVisible(r)
	canHide := notVisibleYet || joinsWithDisk
	// A replica that is already connected has its vote as soon as its disk is visible, which cannot be undone.
	mustHide := pendingEmpty && canHide &&
		(endangersQuorum(tx.World, r) || (!joinsWithDisk && isQuorumUnknown(tx.World, r)))
	next, m := *r, r.DRBD.Membership
	m.DiskHiddenFrom = hiddenFromList(mustHide, m.DiskHiddenFrom)
	if mustHide && joinsWithDisk && !replica.IsPartitioned(tx.World, r.Definition, r.Node) {
		m.Stage = model.StageMember
		next.Toggle, next.ToggleTo, next.Diskless = model.ToggleAddRequested, model.Diskful, model.DRBDDiskless
		settings := *r.DRBD
		settings.VoteWithheld, next.DRBD = true, &settings
	}
	storeMembership(tx, &next, m)
}

// endangersQuorum reports whether a node with data has no quorum, or would lose it if the vote of r's empty
// disk counted now. For a sole disk, that includes the quorum that it is going to get.
func endangersQuorum(w *model.World, r *model.Resource) bool {
	if from, _ := replica.AwaitedConnection(w, r); from != "" {
		return true
	}
	return len(replica.NodesWithoutQuorum(w, r.Definition, r.Node))+len(replica.NodesLosingQuorum(w, r)) > 0
}

// isQuorumUnknown reports whether no disk is there to confirm quorum. While the disk of r is hidden, it is enough that
// one that may be running has no report, as after the restart of its satellite or of the controller.
func isQuorumUnknown(w *model.World, r *model.Resource) bool {
	if len(replica.MissingSources(w, r)) > 0 {
		return true
	}
	if membership.IsDiskVisible(r) {
		return false
	}
	return slices.ContainsFunc(replica.Replicas(w, r.Definition), func(o *model.Resource) bool {
		if !replica.HasActiveDisk(o) || membership.IsJoining(o) || len(o.Volumes) == 0 {
			return false
		}
		if !w.Online(o.Node) {
			isWitness := func(peer *model.Resource) bool {
				return isUpToDateWithQuorum(w, peer) && replica.IsConnected(w, peer.Definition, peer.Node, o.Node)
			}
			return !replica.IsUnreachable(w, o) && !slices.ContainsFunc(replica.Replicas(w, r.Definition), isWitness)
		}
		st, isKnown := w.ResourceStatus.Get(o.Definition, o.Node)
		return !isKnown || (st.DRBD == nil && st.Progress != model.ProgressFailed)
	})
}

// hideDisksFromUnreachableNodes keeps an empty disk out of the DRBD configuration of unreachable diskful
// nodes until they have quorum again. A node that returns with stale data would otherwise count the vote of
// the empty disk, and could gain quorum for that data.
func hideDisksFromUnreachableNodes(tx *model.Tx, d *model.Definition) {
	for _, r := range replicas(tx, d.Name) {
		if r.DRBD == nil {
			continue
		}
		var hiddenFrom []string
		if r.Toggle == model.ToggleAddRequested && isPendingDiskful(r) && replica.StartsEmpty(r) {
			for _, o := range replicas(tx, r.Definition) {
				if !sameNode(o, r) && mustHideFrom(tx.World, r, o) {
					hiddenFrom = append(hiddenFrom, o.Node)
				}
			}
		}
		m := r.DRBD.Membership
		m.DiskHiddenFrom = hiddenFromList(!membership.IsDiskVisible(r), hiddenFrom)
		storeMembership(tx, r, m)
	}
}

func mustHideFrom(w *model.World, r, o *model.Resource) bool {
	active := o.DRBD != nil && !o.Inactive && !membership.IsLeaving(o)
	hasData := len(o.Volumes) > 0 && o.Diskless == model.Diskful && !hasSkipDisk(o)
	if !active || !hasData {
		return false
	}
	wasHidden := slices.Contains(r.DRBD.Membership.DiskHiddenFrom, o.Node)
	return replica.IsUnreachable(w, o) || (wasHidden && !replica.HasQuorum(w, o))
}

// hiddenFromList builds the value of Membership.DiskHiddenFrom, which lists the nodes from which an empty disk
// is hidden.
func hiddenFromList(allNodes bool, nodes []string) []string {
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
