package replica

import (
	"github.com/holdfast-storage/holdfast/internal/controller/domain/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// quorumAll asks for the votes of all disks.
const quorumAll = "all"

// Outvoted lists the nodes that would lose their quorum if they were to count the disk of a
// replica now: they have no connection with it, and DRBD counts a disk that it is told of
// whether it is there or not. Of nodes that say nothing, nothing is known.
func Outvoted(w *model.World, r *model.Resource) []string {
	return outvoted(w, r, false)
}

// MayBeOutvoted is Outvoted on the assumption that every offline node has failed. DRBD notices a
// failed peer only after its ping timeout, and reports the connection as established until then.
func MayBeOutvoted(w *model.World, r *model.Resource) []string {
	return outvoted(w, r, true)
}

func outvoted(w *model.World, r *model.Resource, offlineFailed bool) []string {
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
		if o.Node == r.Node || !HasDisk(o) || membership.Joining(o) || !Unmet(w, o.Definition, o.Node, r.Node) {
			continue
		}
		if quorum == quorumAll || losesMajority(w, rs, o, r, offlineFailed) {
			out = append(out, o.Node)
		}
	}
	return out
}

// losesMajority tells whether a node has no majority if a disk counts that is not there. With
// exactly half of the votes a tiebreaker may keep the quorum, but never gives it back. Where
// the node has yet to tell of a peer, it is not known.
func losesMajority(w *model.World, rs []*model.Resource, o, absent *model.Resource, offlineFailed bool) bool {
	voters, present := 2, 1
	for _, p := range rs {
		if p == o || p == absent || !membership.Votes(p) {
			continue
		}
		voters++
		switch {
		case offlineFailed && !w.Online(p.Node):
		case Linked(w, o.Definition, o.Node, p.Node):
			present++
		case !p.Inactive && !Apart(w, o.Definition, o.Node, p.Node):
			return false
		}
	}
	return 2*present <= voters
}
