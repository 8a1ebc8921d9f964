package replica

// DRBD and plain devices keep working without their satellite. This file decides whether a node that the controller
// cannot watch may accept writes. It uses stored state, because a restart of the controller loses the last reports.
// What the controller has only asked of such a node, such as a deactivation or the removal of a disk, does not count.

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// MayWriteUnseen reports whether the disk of r may have writes that no online node knows of, because its node is
// or was offline and has needed the vote of none of them. Only 'node lost' gives such writes up.
func MayWriteUnseen(w *model.World, r *model.Resource) bool {
	if r.MayHaveUnseenWrites {
		return true
	}
	// Until a returning node has scanned, its status shows the connections from before it went offline.
	st, isKnown := w.ResourceStatus.Get(r.Definition, r.Node)
	if r.MayIgnoreQuorum && (!isKnown || isBusy(st)) {
		return mayWriteAmong(w, r, func(*model.Resource) bool { return true })
	}
	return mayWriteAmong(w, r, func(o *model.Resource) bool { return !w.Online(o.Node) })
}

// mayWriteAmong reports whether r is an unseen disk that can be written with only the votes of unseen replicas.
func mayWriteAmong(w *model.World, r *model.Resource, isUnseen func(*model.Resource) bool) bool {
	isRunning := r.DRBD != nil && !membership.IsExcluded(r) && r.BorrowedSharedSpace == "" && !isCreatedInactive(r)
	hasDisk := r.Diskless == model.Diskful || (membership.MayRetainDisk(r) && !membership.IsCancelingHiddenDisk(r))
	d, isDefined := w.Definitions.Get(r.Definition)
	if !isDefined || !isRunning || !hasDisk || !isUnseen(r) || IsIncomplete(w, r) {
		return false
	}
	if r.MayIgnoreQuorum {
		return true
	}
	var n voteCount
	for o := range w.Resources.Under(d.Name) {
		if membership.HasDiskVote(o) || isDisklessVoter(o) {
			n.add(membership.HasDiskVote(o), !membership.IsExcluded(o) && isUnseen(o))
		}
	}
	quorum, _ := w.Prop(d, KeyQuorum)
	if !UsesQuorum(w, d) {
		quorum = drbd.QuorumMajority // the node has not been told otherwise
	}
	winsTie := quorum == drbd.QuorumMajority && 2*n.diskfulPresent == n.diskful && 2*n.disklessPresent > n.diskless
	return winsTie || n.diskfulPresent >= drbd.RequiredVotes(quorum, n.diskful)
}

func isCreatedInactive(r *model.Resource) bool { return r.Inactive && r.Created == nil }

// KeepsUnseenWrites returns the next value of r.MayHaveUnseenWrites. The flag preserves the result of mayWriteAmong
// once the peers have stopped counting an offline replica, which its own node knows nothing of.
func KeepsUnseenWrites(before, w *model.World, r *model.Resource) bool {
	if w.Online(r.Node) {
		if !r.MayHaveUnseenWrites || r.Inactive || !HasScanned(w, r) {
			return r.MayHaveUnseenWrites
		}
		// From here on, the reports show whether the peers have its data. A lost disk may never get to join.
		return membership.IsExcluded(r) && !HasLostStorage(w, r)
	}
	isWrittenOff := func(o *model.Resource) bool {
		isOut := o.Inactive || membership.IsExcluded(o) || (o.Node != r.Node && membership.IsLeaving(o))
		return isOut && !w.Online(o.Node)
	}
	if !slices.ContainsFunc(Replicas(w, r.Definition), isWrittenOff) {
		return false
	}
	// A peer that has yet to report after a restart of the controller must not mark a single dead node for good.
	couldWrite := func(w *model.World, r *model.Resource) bool {
		return mayWriteAmong(w, r, func(o *model.Resource) bool {
			return !w.Online(o.Node) && (o.Node == r.Node || !IsNodeUndecided(w, o.Node))
		})
	}
	old, existed := before.Resources.Get(r.Definition, r.Node)
	return r.MayHaveUnseenWrites || couldWrite(w, r) || (existed && old.UUID == r.UUID && couldWrite(before, old))
}

// UnseenWrites explains MayWriteUnseen, or returns nil.
func UnseenWrites(w *model.World, r *model.Resource) *Blocker {
	if !MayWriteUnseen(w, r) {
		return nil
	}
	return Blocked(fmt.Sprintf("node '%s' may have written to the disk while its satellite was offline", r.Node),
		cmp.Or(adviceToRun(w, r),
			"Wait until the replica has joined its peers; see 'explain resource "+r.Definition+"'."))
}

// OfflineWriter returns why a volume must not be deleted or rolled back without the offline nodes, or nil. Once the
// other nodes have done that, their writes could not be kept.
func OfflineWriter(w *model.World, definition string) *Blocker {
	return unseenWriter(w, definition, func(r *model.Resource) bool { return !w.Online(r.Node) })
}

func unseenWriter(w *model.World, definition string, isUnseen func(*model.Resource) bool) *Blocker {
	for r := range w.Resources.Under(definition) {
		if !isUnseen(r) || isDeactivated(w, r) || r.BorrowedSharedSpace != "" || membership.IsLeaving(r) {
			continue
		}
		if r.DRBD == nil || r.MayHaveUnseenWrites || isConnectedToAnyPeer(w, r) || mayWriteAmong(w, r, isUnseen) {
			start := "Start its satellite"
			if n, ok := w.Nodes.Get(r.Node); ok && n.Evicted {
				start += ", run 'node restore " + r.Node + "'"
			}
			return Blocked(
				fmt.Sprintf("node '%s' is offline or does not respond, and applications there may still write", r.Node),
				fmt.Sprintf("%s, and repeat the command. If the host is permanently lost, run 'node lost %s' first.",
					start, r.Node))
		}
	}
	return nil
}

// isDeactivated reports whether r is inactive, and its node has confirmed that or can still be asked to.
func isDeactivated(w *model.World, r *model.Resource) bool {
	st, isCurrent := CurrentStatus(w, r)
	return r.Inactive && (w.Online(r.Node) || (isCurrent && st.Progress == model.ProgressReady))
}

// NodesMissingQuorum returns the offline nodes that may still run without the quorum that the others enforce.
func NodesMissingQuorum(w *model.World, d *model.Definition) (nodes []string) {
	for r := range w.Resources.Under(d.Name) {
		if r.MayIgnoreQuorum && !r.Inactive && !w.Online(r.Node) && MayWriteUnseen(w, r) && UsesQuorum(w, d) {
			nodes = append(nodes, r.Node)
		}
	}
	return nodes
}

// UsesQuorum reports whether the nodes are instructed to enforce quorum.
func UsesQuorum(w *model.World, d *model.Definition) bool {
	quorum, _ := w.Prop(d, KeyQuorum)
	return quorum != "" && quorum != drbd.QuorumOff
}
