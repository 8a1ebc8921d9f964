package rules

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// peersUnawareOfNewReplica returns the peers from which r is isolated because they do not know about a new
// diskful replica.
func peersUnawareOfNewReplica(r *model.Resource) []string {
	return r.DRBD.Membership.IsolatedFrom(model.IsolationUnawareOfNewReplica)
}

// peersIsolatedToProtectQuorum returns the peers from which r is isolated for one of quorumIsolationReasons.
func peersIsolatedToProtectQuorum(r *model.Resource) []string {
	return r.DRBD.Membership.IsolatedFrom(quorumIsolationReasons()...)
}

// quorumIsolationReasons returns the isolation reasons that protect quorum. In each case, a connection would make
// DRBD count the vote of a disk that is removed, empty or failed, which could give quorum to stale data.
func quorumIsolationReasons() []model.IsolationReason {
	return []model.IsolationReason{model.IsolationUnawareOfRemovedDisk, model.IsolationUnawareOfOwnDisk,
		model.IsolationStaleData}
}

// newIsolations returns one isolation record per node, all with the same reason.
func newIsolations(reason model.IsolationReason, nodes []string) []model.Isolation {
	var out []model.Isolation
	for _, n := range nodes {
		out = append(out, model.Isolation{Node: n, Reason: reason})
	}
	return out
}

// isolateUnreachableNodes runs before a new diskful replica joins. Unreachable nodes cannot be notified of
// the new replica, so it isolates all other replicas from them. The new replica waits until all reachable
// nodes have applied the isolation.
func isolateUnreachableNodes(tx *model.Tx, d *model.Definition) {
	rs := replicas(tx, d.Name)
	var unreachable []string
	for _, r := range rs {
		active := r.DRBD != nil && !membership.IsLeaving(r) && !r.Inactive
		if active && replica.IsUnreachable(tx.World, r) {
			unreachable = append(unreachable, r.Node)
		}
	}
	for _, r := range rs {
		if replica.IsOnlineAndActive(tx.World, r) {
			setPeersUnawareOfNewReplica(tx, r, append(peersUnawareOfNewReplica(r), unreachable...))
		}
	}
}

// setPeersUnawareOfNewReplica stores the peers from which r is isolated until they know about a new diskful
// replica.
func setPeersUnawareOfNewReplica(tx *model.Tx, r *model.Resource, nodes []string) {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return model.Key(n) == model.Key(r.Node) })
	storeMembership(tx, r, r.DRBD.Membership.WithIsolation(newIsolations(model.IsolationUnawareOfNewReplica, nodes),
		model.IsolationUnawareOfNewReplica))
}

// updateIsolation recomputes the isolated peers of each replica. It ends the isolation from peers that have
// received the new configuration, and isolates a replica with a failed disk from peers that may have stale
// data. Diskful replicas are processed first, because a diskless replica is isolated from the same peers as
// the replicas with a failed disk.
func updateIsolation(tx *model.Tx, d *model.Definition) {
	for _, diskful := range []bool{true, false} {
		for _, r := range replicas(tx, d.Name) {
			if r.DRBD == nil || replica.HasActiveDisk(r) != diskful {
				continue
			}
			setPeersUnawareOfNewReplica(tx, r, peersStillUnawareOfNewReplica(tx.World, r))
			r, _ = tx.Resources.Get(r.Definition, r.Node)
			storeMembership(tx, r,
				r.DRBD.Membership.WithIsolation(quorumIsolations(tx, r), quorumIsolationReasons()...))
		}
	}
}

// peersStillUnawareOfNewReplica returns the peers from peersUnawareOfNewReplica that must remain isolated. A
// peer is released once it has applied its latest instruction. However, no peer is released while any other
// node that is online, or still connected through DRBD, has a pending instruction, because a released peer
// may replicate with that node.
func peersStillUnawareOfNewReplica(w *model.World, r *model.Resource) []string {
	if len(peersUnawareOfNewReplica(r)) == 0 || len(replica.NodesWithPendingInstruction(w, r.Definition, r.Node)) > 0 {
		return peersUnawareOfNewReplica(r)
	}
	return nodesWithoutLatestConfig(w, r.Definition, peersUnawareOfNewReplica(r))
}

// quorumIsolations returns the isolations that r currently needs for one of quorumIsolationReasons.
func quorumIsolations(tx *model.Tx, r *model.Resource) []model.Isolation {
	switch {
	case replica.HasActiveDisk(r) && hasSkipDisk(r):
		return newIsolations(model.IsolationStaleData, possiblyStalePeers(tx, r))
	case replica.HasActiveDisk(r):
		return newIsolations(model.IsolationUnawareOfOwnDisk, peersUnawareOfOwnDisk(tx.World, r))
	}
	// r has no active disk. A peer that is both stale and unaware of the removed disk is recorded as stale.
	stalePeers := possiblyStalePeersOfDiskless(tx, r)
	unawarePeers := peersIsolatedToProtectQuorum(r)
	if wasDiskJustRemoved(tx, r) {
		unawarePeers = disconnectedDiskfulPeers(tx, r)
	}
	unawarePeers = slices.DeleteFunc(nodesWithoutLatestConfig(tx.World, r.Definition, unawarePeers),
		func(node string) bool {
			return slices.Contains(stalePeers, node)
		})
	return append(newIsolations(model.IsolationStaleData, stalePeers),
		newIsolations(model.IsolationUnawareOfRemovedDisk, unawarePeers)...)
}

// wasDiskJustRemoved reports whether r finished becoming diskless in this transaction.
func wasDiskJustRemoved(tx *model.Tx, r *model.Resource) bool {
	previous, ok := tx.Base().Resources.Get(r.Definition, r.Node)
	wasRemoving := ok && previous.UUID == r.UUID && previous.Toggle == model.ToggleRemoving
	return wasRemoving && r.Toggle == model.ToggleNone && r.Diskless != model.Diskful
}

// disconnectedDiskfulPeers returns the diskful nodes that are disconnected from r, whose disk has just been
// removed. Such a node may return with stale data and with an outdated configuration in which r is still
// diskful. If it connected to r, it would count a diskful vote for r and could have a majority.
func disconnectedDiskfulPeers(tx *model.Tx, r *model.Resource) []string {
	var nodes []string
	for _, o := range replica.Replicas(tx.World, r.Definition) {
		if !membership.IsLeaving(o) && replica.NeedsMetadata(o) && replica.IsDisconnected(tx.World, r.Definition,
			r.Node, o.Node) {
			nodes = append(nodes, o.Node)
		}
	}
	return nodes
}

// peersUnawareOfOwnDisk returns the peers that are getting a disk but have not applied that instruction yet.
// It returns a peer only if r is unreachable, or has been isolated from the peer since it was unreachable.
//
// r may return with stale data, and its configuration already counts the vote of the peer's new disk. The
// peer has no instruction to stay away from r, so r must be the side that does not connect.
func peersUnawareOfOwnDisk(w *model.World, r *model.Resource) []string {
	var out []string
	unreachable := replica.IsUnreachable(w, r)
	for _, o := range replica.Replicas(w, r.Definition) {
		if sameNode(o, r) || !replica.IsAddingDisk(o) {
			continue
		}
		if !unreachable && !slices.Contains(peersIsolatedToProtectQuorum(r), o.Node) {
			continue
		}
		if !hasLatestConfig(w, o.Definition, o.Node) {
			out = append(out, o.Node)
		}
	}
	return out
}

func nodesWithoutLatestConfig(w *model.World, definition string, nodes []string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(node string) bool {
		return hasLatestConfig(w, definition, node)
	})
}

// hasLatestConfig reports whether a node is online and has applied its latest instruction. It also returns
// true if the node's replica is leaving or no longer exists, because its configuration is then irrelevant.
func hasLatestConfig(w *model.World, definition, node string) bool {
	r, ok := w.Resources.Get(definition, node)
	if !ok || r.DRBD == nil || membership.IsLeaving(r) {
		return true
	}
	return replica.HasAppliedInstruction(w, r) && w.Online(node)
}
