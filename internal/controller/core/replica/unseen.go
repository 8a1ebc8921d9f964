package replica

// DRBD and plain devices keep working without their satellite. This file decides whether a node that the controller
// cannot watch may accept writes. It uses stored state, because a restart of the controller loses the last reports.

import (
	"fmt"

	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// MayWriteUnseen reports whether the disk of r may be getting writes that no online node knows of, because its node is
// offline and needs the vote of none of them. An eviction gives such writes up.
func MayWriteUnseen(w *model.World, r *model.Resource) bool {
	// Until a returning node has scanned, its status shows the connections from before it went offline.
	st, isKnown := w.ResourceStatus.Get(r.Definition, r.Node)
	if r.MayIgnoreQuorum && (!isKnown || isBusy(st)) {
		return mayWriteAmong(w, r, func(*model.Resource) bool { return true })
	}
	return mayWriteAmong(w, r, func(o *model.Resource) bool { return !w.Online(o.Node) })
}

// mayWriteAmong reports whether r is an unseen disk that can be written with only the votes of unseen replicas.
func mayWriteAmong(w *model.World, r *model.Resource, isUnseen func(*model.Resource) bool) bool {
	isRunning := r.DRBD != nil && !r.Inactive && !membership.IsExcluded(r)
	hasDisk := r.Diskless == model.Diskful && !IsRemovingDisk(r)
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
			n.add(membership.HasDiskVote(o), !o.Inactive && isUnseen(o))
		}
	}
	quorum, _ := w.Prop(d, KeyQuorum)
	if !UsesQuorum(w, d) {
		quorum = drbd.QuorumMajority // the node has not been told otherwise
	}
	winsTie := quorum == drbd.QuorumMajority && 2*n.diskfulPresent == n.diskful && 2*n.disklessPresent > n.diskless
	return winsTie || n.diskfulPresent >= drbd.RequiredVotes(quorum, n.diskful)
}

// OfflineWriter returns why a volume must not be deleted or rolled back without the offline nodes, or nil. Once the
// other nodes have done that, their writes could not be kept.
func OfflineWriter(w *model.World, definition string) *Blocker {
	if r := EvictedLastDisk(w, definition); r != nil {
		return Blocked("the data is on the evicted node '"+r.Node+"', and applications there may still write",
			adviceToRun(w, r))
	}
	return unseenWriter(w, definition, func(r *model.Resource) bool { return !w.Online(r.Node) })
}

func unseenWriter(w *model.World, definition string, isUnseen func(*model.Resource) bool) *Blocker {
	for r := range w.Resources.Under(definition) {
		if !isUnseen(r) || r.Inactive || r.BorrowedSharedSpace != "" || membership.IsLeaving(r) {
			continue
		}
		if r.DRBD == nil || isConnectedToAnyPeer(w, r) || mayWriteAmong(w, r, isUnseen) {
			return Blocked(
				fmt.Sprintf("node '%s' is offline or does not respond, and applications there may still write", r.Node),
				fmt.Sprintf("Start its satellite, and repeat the command. If the host is permanently lost, run "+
					"'node lost %s' first.", r.Node))
		}
	}
	return nil
}

// NodesMissingQuorum returns the offline nodes that may still run without the quorum that the others enforce.
func NodesMissingQuorum(w *model.World, d *model.Definition) (nodes []string) {
	for r := range w.Resources.Under(d.Name) {
		if r.MayIgnoreQuorum && !w.Online(r.Node) && MayWriteUnseen(w, r) && UsesQuorum(w, d) {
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
