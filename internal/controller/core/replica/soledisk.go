package replica

// A sole disk runs without quorum, and each node enforces only its own setting. New disks that got the data before
// that node has switched could outvote it while it keeps writing. Switching earlier would stop its I/O if they cannot
// connect. So they connect without their disks, quorum is turned on, and only then are the disks created.

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// isNewDisk reports whether r is about to get an empty disk.
func isNewDisk(r *model.Resource) bool {
	isActive := r.DRBD != nil && r.Deleting == nil && !r.Inactive
	return isActive && (membership.IsJoining(r) || IsAddingDisk(r)) && StartsEmpty(r)
}

// soleDisk returns the only active disk of a resource that has data and is getting new disks, or nil. It uses no
// reports, which a restart of the controller would lose.
func soleDisk(w *model.World, definition string) (sole *model.Resource) {
	added, absent := 0, 0
	for r := range w.Resources.Under(definition) {
		switch {
		case isNewDisk(r):
			added++
		case isAbandonedVoter(r), r.Inactive && membership.HasDiskVote(r):
			absent++
		case !membership.HasDiskVote(r) || membership.IsLeaving(r):
		case sole != nil:
			return nil
		default:
			sole = r
		}
	}
	if added == 0 || added < absent {
		return nil // the new disks would wait forever for a majority
	}
	d, exists := w.Definitions.Get(definition)
	if !exists || !slices.ContainsFunc(d.Volumes, func(vd model.VolumeDefinition) bool { return vd.Initialized }) {
		return nil
	}
	return sole
}

// isAbandonedVoter reports whether the disk of r was deleted while its node is away. The peers still miss its vote.
func isAbandonedVoter(r *model.Resource) bool {
	return r.Deleting != nil && membership.IsExcluded(r) && !membership.IsDisklessForAllPeers(r)
}

// IsSecondDiskVote reports whether r is getting an empty disk beside a sole disk.
func IsSecondDiskVote(w *model.World, r *model.Resource) bool {
	return isNewDisk(r) && soleDisk(w, r.Definition) != nil
}

// OfflineSoleDisk returns the node of the sole disk if the requested disk of r waits for it to come online, or "".
func OfflineSoleDisk(w *model.World, r *model.Resource) string {
	if r.Toggle != model.ToggleAddRequested || !isNewDisk(r) {
		return ""
	}
	sole := soleDisk(w, r.Definition)
	if sole == nil || w.Online(sole.Node) {
		return ""
	}
	if from, _ := AwaitedConnection(w, r); from == "" && NodeWithoutQuorumSetting(w, r) == "" {
		return ""
	}
	return sole.Node
}

// AwaitedConnection returns two nodes that must connect before the new disk of r counts beside a sole disk. The first
// has the sole disk. The second is that of r, or that of a third vote, because a majority of two is both. Both results
// are empty if nothing is missing.
func AwaitedConnection(w *model.World, r *model.Resource) (from, to string) {
	if !IsSecondDiskVote(w, r) {
		return "", ""
	}
	sole := soleDisk(w, r.Definition)
	if !IsConnected(w, r.Definition, sole.Node, r.Node) {
		return sole.Node, r.Node
	}
	if d, _ := w.Definitions.Get(r.Definition); plannedQuorum(w, QuorumInput(w, d)).Value != drbd.QuorumMajority {
		return "", ""
	}
	for o := range w.Resources.Under(r.Definition) {
		isVoter := (o.Diskless == model.Tiebreaker && isDisklessVoter(o)) || isNewDisk(o)
		if o.Node == r.Node || !isVoter || !w.Online(o.Node) {
			continue
		}
		if IsConnected(w, r.Definition, sole.Node, o.Node) {
			return "", ""
		}
		from, to = sole.Node, o.Node
	}
	return from, to
}

// NodeWithoutQuorumSetting returns the node of the sole disk if the new disk of r must not be created because that
// node has yet to be told to use quorum, or "". UnawareNodes then waits until every running node has applied it.
func NodeWithoutQuorumSetting(w *model.World, r *model.Resource) string {
	if !IsSecondDiskVote(w, r) {
		return ""
	}
	d, _ := w.Definitions.Get(r.Definition)
	sole, in := soleDisk(w, d.Name), QuorumInput(w, d)
	isDue := in.SetBy == drbd.QuorumByRules && plannedQuorum(w, in).Value == drbd.QuorumMajority
	if isDue && (in.Current != drbd.QuorumMajority || !w.Online(sole.Node)) {
		return sole.Node
	}
	return ""
}

// plannedQuorum returns the quorum setting for the time when the new disks exist.
func plannedQuorum(w *model.World, in drbd.QuorumInput) drbd.QuorumDecision {
	in.Members = slices.Clone(in.Members)
	for i, m := range in.Members {
		if r, ok := w.Resources.Get(in.Resource, m.Node); ok && isNewDisk(r) {
			in.Members[i].Diskless, in.Members[i].Inactive = false, false
		}
	}
	return drbd.DecideQuorum(in)
}

// isReadyForQuorum reports whether a sole disk can use quorum without stopping its I/O. Until a new disk is being
// created, quorum may go off again. It changes only after the node has applied the previous setting, so that an old
// report cannot pass for the confirmation of a new one.
func isReadyForQuorum(w *model.World, sole *model.Resource, isOn bool) bool {
	rs := Replicas(w, sole.Definition)
	isBeingCreated := func(r *model.Resource) bool { return r.Toggle == model.ToggleAdding }
	if !w.Online(sole.Node) || !HasAppliedInstruction(w, sole) || (isOn && slices.ContainsFunc(rs, isBeingCreated)) {
		return isOn
	}
	d, _ := w.Definitions.Get(sole.Definition)
	votes := countVotes(w, d, rs, sole)
	for _, r := range rs {
		if isAbandonedVoter(r) {
			votes.diskful++
		}
	}
	return votes.diskfulPresent > 1 && 2*votes.diskfulPresent > votes.diskful
}
