package replica

import (
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// quorumAll is the quorum setting that requires the votes of all diskful replicas.
const quorumAll = "all"

// NodesLosingQuorum returns the nodes that could lose quorum if they counted the disk of r now. These nodes are not
// connected to r, and DRBD counts a configured disk whether or not it is present. One more disk is assumed to be
// missing, because a node may fail at any time, and DRBD notices that only after its ping timeout. Nodes that have not
// reported their state are not included.
func NodesLosingQuorum(w *model.World, r *model.Resource) []string {
	d, ok := w.Definitions.Get(r.Definition)
	if !ok {
		return nil
	}
	quorum, _ := w.Prop(d, KeyQuorum)
	if quorum != drbd.QuorumMajority && quorum != quorumAll {
		return nil
	}
	rs := Replicas(w, r.Definition)
	var out []string
	for _, o := range rs {
		diskfulPeer := o.Node != r.Node && HasActiveDisk(o) && !membership.IsJoining(o)
		if !diskfulPeer || !IsUpWithoutPeer(w, o.Definition, o.Node, r.Node) {
			continue
		}
		if quorum == quorumAll || losesMajority(w, rs, o, r) {
			out = append(out, o.Node)
		}
	}
	return out
}

// losesMajority reports whether o would have no majority if the disk of the absent replica were counted.
// Exactly half of the votes counts as no majority, because a tiebreaker can preserve quorum but never restore
// it. The result is false while o has not reported its connection state for some peer.
func losesMajority(w *model.World, rs []*model.Resource, o, absent *model.Resource) bool {
	voters, present := 2, 1 // o and absent are voters, and only o is present
	for _, p := range rs {
		if p == o || p == absent || !membership.HasDiskVote(p) {
			continue
		}
		voters++
		switch {
		case !w.Online(p.Node): // it may have failed, even if DRBD still reports the connection
		case IsConnected(w, o.Definition, o.Node, p.Node):
			present++
		case !p.Inactive && !IsDisconnected(w, o.Definition, o.Node, p.Node):
			return false
		}
	}
	return 2*max(1, present-1) <= voters
}
