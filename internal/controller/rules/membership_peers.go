package rules

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// isolatedForNewReplica returns the peers from which r is isolated because they do not know about a new
// diskful replica.
func isolatedForNewReplica(r *model.Resource) []string {
	return r.DRBD.Membership.IsolatedFrom(model.IsolationNewReplica)
}

// isolatedForVotes returns the peers from which r is isolated because one of the two would count a vote that
// is not backed by data.
func isolatedForVotes(r *model.Resource) []string {
	return r.DRBD.Membership.IsolatedFrom(voteReasons()...)
}

func voteReasons() []model.IsolationReason {
	return []model.IsolationReason{model.IsolationLostDisk, model.IsolationNewDisk, model.IsolationOldData}
}

// isolations returns one isolation record per node, all with the same reason.
func isolations(reason model.IsolationReason, nodes []string) []model.Isolation {
	var out []model.Isolation
	for _, n := range nodes {
		out = append(out, model.Isolation{Node: n, Reason: reason})
	}
	return out
}

// isolateUnreachable isolates all replicas from the nodes that cannot be notified of a new diskful replica,
// before that replica participates. The new replica waits until all reachable replicas have applied the
// isolation.
func isolateUnreachable(tx *model.Tx, d *model.Definition) {
	rs := replicas(tx, d.Name)
	var unreachable []string
	for _, r := range rs {
		active := r.DRBD != nil && !membership.IsLeaving(r) && !r.Inactive
		if active && replica.IsUnreachable(tx.World, r) {
			unreachable = append(unreachable, r.Node)
		}
	}
	for _, r := range rs {
		if replica.IsParticipating(tx.World, r) {
			setIsolatedForNewReplica(tx, r, append(isolatedForNewReplica(r), unreachable...))
		}
	}
}

// setIsolatedForNewReplica stores the peers from which r is isolated until they know about a new diskful
// replica.
func setIsolatedForNewReplica(tx *model.Tx, r *model.Resource, nodes []string) {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return model.Key(n) == model.Key(r.Node) })
	storeMembership(tx, r, r.DRBD.Membership.WithIsolation(isolations(model.IsolationNewReplica, nodes),
		model.IsolationNewReplica))
}

// reviewIsolation updates the isolation of each replica. A replica may connect again to a peer that has
// applied its instruction, and a replica with a failed disk is isolated from peers that may have stale data.
// Diskless replicas are processed last, because their isolation depends on the result for failed disks.
func reviewIsolation(tx *model.Tx, d *model.Definition) {
	for _, diskful := range []bool{true, false} {
		for _, r := range replicas(tx, d.Name) {
			if r.DRBD == nil || replica.HasActiveDisk(r) != diskful {
				continue
			}
			setIsolatedForNewReplica(tx, r, stillUnawareOfNewReplica(tx.World, r))
			r, _ = tx.Resources.Get(r.Definition, r.Node)
			storeMembership(tx, r, r.DRBD.Membership.WithIsolation(voteIsolations(tx, r), voteReasons()...))
		}
	}
}

// stillUnawareOfNewReplica returns the peers from isolatedForNewReplica that have not applied their
// instruction yet. While any node that is online or connected to a replica has not applied its instruction,
// all of the peers remain in the list.
func stillUnawareOfNewReplica(w *model.World, r *model.Resource) []string {
	if len(isolatedForNewReplica(r)) == 0 || len(replica.UnsettledNodes(w, r.Definition, r.Node)) > 0 {
		return isolatedForNewReplica(r)
	}
	return filterUninformed(w, r.Definition, isolatedForNewReplica(r))
}

// voteIsolations returns the peers to which r must not connect now, because one of the two would count a vote
// that is not backed by data.
func voteIsolations(tx *model.Tx, r *model.Resource) []model.Isolation {
	switch {
	case replica.HasActiveDisk(r) && hasSkipDisk(r):
		return isolations(model.IsolationOldData, possiblyStalePeers(tx, r))
	case replica.HasActiveDisk(r):
		return isolations(model.IsolationNewDisk, unawareOfOwnDisk(tx.World, r))
	}
	stalePeers, lostDiskPeers := possiblyStalePeersOfDiskless(tx.World, r), isolatedForVotes(r)
	if justLostDisk(tx, r) {
		lostDiskPeers = disconnectedDiskful(tx, r)
	}
	lostDiskPeers = slices.DeleteFunc(filterUninformed(tx.World, r.Definition, lostDiskPeers), func(node string) bool {
		return slices.Contains(stalePeers, node)
	})
	return append(isolations(model.IsolationOldData, stalePeers), isolations(model.IsolationLostDisk, lostDiskPeers)...)
}

// justLostDisk reports whether the disk of a replica was removed in this transaction.
func justLostDisk(tx *model.Tx, r *model.Resource) bool {
	previous, ok := tx.Base().Resources.Get(r.Definition, r.Node)
	wasRemoving := ok && previous.UUID == r.UUID && previous.Toggle == model.ToggleRemoving
	return wasRemoving && r.Toggle == model.ToggleNone && r.Diskless != model.Diskful
}

// disconnectedDiskful returns the diskful nodes that are disconnected from r. DRBD counts the vote of every
// connected peer that it believes to be diskful, so a node that returns with stale data and an old
// configuration would have a majority.
func disconnectedDiskful(tx *model.Tx, r *model.Resource) []string {
	var nodes []string
	for _, o := range replica.Replicas(tx.World, r.Definition) {
		if !membership.IsLeaving(o) && replica.NeedsMetadata(o) && replica.IsDisconnected(tx.World, r.Definition,
			r.Node, o.Node) {
			nodes = append(nodes, o.Node)
		}
	}
	return nodes
}

// unawareOfOwnDisk returns the nodes that are getting a disk but do not know it yet, and to which r must not
// connect because it was unreachable in the meantime. r counts the vote of that disk, and nothing prevents
// the unaware node from connecting to a replica with stale data.
func unawareOfOwnDisk(w *model.World, r *model.Resource) []string {
	var out []string
	unreachable := replica.IsUnreachable(w, r)
	for _, o := range replica.Replicas(w, r.Definition) {
		if sameNode(o, r) || !replica.IsAddingDisk(o) {
			continue
		}
		if !unreachable && !slices.Contains(isolatedForVotes(r), o.Node) {
			continue
		}
		if !isInformed(w, o.Definition, o.Node) {
			out = append(out, o.Node)
		}
	}
	return out
}

func filterUninformed(w *model.World, definition string, nodes []string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return isInformed(w, definition, node) })
}

// isInformed reports whether a node has applied its latest instruction or no longer needs to.
func isInformed(w *model.World, definition, node string) bool {
	r, ok := w.Resources.Get(definition, node)
	if !ok || r.DRBD == nil || membership.IsLeaving(r) {
		return true
	}
	return replica.HasAppliedInstruction(w, r) && w.Online(node)
}
