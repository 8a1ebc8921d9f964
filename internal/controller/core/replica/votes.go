package replica

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// NodesNeedingVote returns the nodes that have quorum only because of the vote of r, and would lose quorum if r
// were removed. The vote of a disk is needed only during a partition; otherwise quorum is turned off without it.
func NodesNeedingVote(w *model.World, r *model.Resource) []string {
	switch {
	case isDisklessVoter(r):
		return nodesNeeding(w, r, voteCount.needsTiebreaker)
	case membership.HasDiskVote(r) && HasDisconnectedDisks(w, r.Definition, r.Node):
		return nodesNeeding(w, r, voteCount.needsEveryDisk)
	}
	return nil
}

// NodesNeedingDisk returns the nodes that would lose quorum during a partition if r became a diskless voter.
func NodesNeedingDisk(w *model.World, r *model.Resource) []string {
	if !membership.HasDiskVote(r) || !HasDisconnectedDisks(w, r.Definition, r.Node) {
		return nil
	}
	return nodesNeeding(w, r, func(n voteCount) bool {
		n.diskless++
		n.disklessPresent++
		return n.needsEveryDisk()
	})
}

// NodesNeedingActiveDisk returns the nodes that may lose quorum if r is deactivated. Its vote then counts as missing,
// and quorum is sure to be turned off only for a single disk.
func NodesNeedingActiveDisk(w *model.World, r *model.Resource) []string {
	others := slices.DeleteFunc(Replicas(w, r.Definition), func(o *model.Resource) bool {
		return o.Node == r.Node || !HasActiveDisk(o)
	})
	if !HasActiveDisk(r) || len(others) < 2 {
		return nil
	}
	return nodesNeeding(w, r, func(n voteCount) bool {
		n.diskful++ // needsEveryDisk subtracts the vote, which stays
		return n.needsEveryDisk()
	})
}

// nodesNeeding returns the diskful nodes that are connected to r, have quorum, and whose votes satisfy isNeeded.
func nodesNeeding(w *model.World, r *model.Resource, isNeeded func(voteCount) bool) []string {
	d, ok := w.Definitions.Get(r.Definition)
	if !ok {
		return nil
	}
	if quorum, _ := w.Prop(d, KeyQuorum); quorum != drbd.QuorumMajority {
		return nil
	}
	rs := Replicas(w, r.Definition)
	var out []string
	for _, o := range rs {
		connectedVoter := o.Node != r.Node && membership.HasDiskVote(o) && areConnected(w, o, r)
		if !connectedVoter || isWithoutQuorum(w, o) {
			continue
		}
		if isNeeded(countVotes(w, d, rs, o)) {
			out = append(out, o.Node)
		}
	}
	return out
}

// HasDisconnectedDisks reports whether two disks have both reported that they are disconnected from each other.
// Without quorum, both could be written. The last report of an offline node counts, because DRBD keeps running
// without the satellite. The replica on the node except is ignored.
func HasDisconnectedDisks(w *model.World, definition, except string) bool {
	disks := slices.DeleteFunc(Replicas(w, definition), func(r *model.Resource) bool {
		return model.Key(r.Node) == model.Key(except) || !HasActiveDisk(r) || membership.IsJoining(r)
	})
	reports := func(r, peer *model.Resource) bool {
		st, ok := w.ResourceStatus.Get(definition, r.Node)
		return ok && st.DRBD != nil && reportsDisconnected(st, peer.Node)
	}
	for i, a := range disks {
		if slices.ContainsFunc(disks[:i], func(b *model.Resource) bool { return reports(a, b) && reports(b, a) }) {
			return true
		}
	}
	return false
}

// isDisklessVoter reports whether DRBD counts r among the diskless voters that can break a tie.
func isDisklessVoter(r *model.Resource) bool {
	if r.DRBD == nil || !r.DRBD.HasVote() {
		return false
	}
	participates := !membership.IsExcluded(r) && !r.Inactive
	return participates && membership.IsDiskless(r) && !membership.HasDiskVote(r)
}

// areConnected reports whether either of the two nodes reports a DRBD connection to the other.
func areConnected(w *model.World, a, b *model.Resource) bool {
	return IsConnected(w, a.Definition, a.Node, b.Node) || IsConnected(w, a.Definition, b.Node, a.Node)
}

// voteCount holds the total and present votes of diskful and diskless members as seen by DRBD on one node.
type voteCount struct{ diskful, diskfulPresent, diskless, disklessPresent int }

func (n *voteCount) add(isDisk, isPresent bool) {
	total, present := &n.diskless, &n.disklessPresent
	if isDisk {
		total, present = &n.diskful, &n.diskfulPresent
	}
	*total++
	if isPresent {
		*present++
	}
}

// countVotes counts the votes as DRBD on the node of o does. A removed replica counts as an absent voter
// until that node has run forget-peer for it. A replica on an offline node also counts as absent, even if it
// is still reported as connected, because the controller detects a power failure several seconds before DRBD
// does.
func countVotes(w *model.World, d *model.Definition, rs []*model.Resource, o *model.Resource) voteCount {
	n := voteCount{diskful: 1, diskfulPresent: 1}
	for _, p := range rs {
		if p != o && (membership.HasDiskVote(p) || isDisklessVoter(p)) {
			n.add(membership.HasDiskVote(p), areConnected(w, o, p) && w.Online(p.Node))
		}
	}
	st, reported := w.ResourceStatus.Get(o.Definition, o.Node)
	for _, f := range d.DRBD.FormerPeers {
		if !reported || st.DRBD == nil || st.DRBD.Forgotten[f.NodeID] != f.Sequence {
			n.add(f.HadDisk, false)
		}
	}
	return n
}

// needsTiebreaker reports whether the node has quorum only because of the diskless votes and cannot spare
// one: the diskful voters present are no majority, and the diskless voters present would be no majority after
// losing one vote.
func (n voteCount) needsTiebreaker() bool {
	return 2*n.diskfulPresent <= n.diskful && 2*(n.disklessPresent-1) <= n.diskless
}

// needsEveryDisk reports whether the node would have no quorum after the removal of a disk that is present.
func (n voteCount) needsEveryDisk() bool {
	present, total := n.diskfulPresent-1, n.diskful-1
	winsTie := 2*present == total && 2*n.disklessPresent > n.diskless
	return 2*present <= total && !winsTie
}

// IsConnectedToAllDisks reports whether the node of every active disk is online and reports a connection to r.
func IsConnectedToAllDisks(w *model.World, r *model.Resource) bool {
	return !slices.ContainsFunc(Replicas(w, r.Definition), func(o *model.Resource) bool {
		return HasActiveDisk(o) && !membership.IsJoining(o) && !IsConnected(w, o.Definition, o.Node, r.Node)
	})
}
