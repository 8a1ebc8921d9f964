package risk

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/core/zone"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// TiebreakerInput returns the input of the tiebreaker policy, which includes the zones.
func TiebreakerInput(w *model.World, d *model.Definition) drbd.QuorumInput {
	in, tied := replica.QuorumInput(w, d), zone.TiedOf(w, d)
	if tied == nil {
		return in
	}
	for i := range in.Members {
		in.Members[i].InTiedZone = tied.MayContain(w, in.Members[i].Node)
	}
	if !drbd.HasWitness(in.Members) {
		in.MayAddWitness = mayKeepAsWitness(w, d, in.Members) || (isIntact(w, d) && hasNodeOutside(w, d, tied))
	}
	return in
}

// mayKeepAsWitness reports whether a replica that is being deleted could keep its vote. Deleting it first would lower
// the tolerance until a new witness has connected.
func mayKeepAsWitness(w *model.World, d *model.Definition, members []drbd.Member) bool {
	i := slices.IndexFunc(members, func(m drbd.Member) bool {
		return m.Deleting && !m.Inactive && !m.Client && !m.InTiedZone
	})
	isOffline := func(m drbd.Member) bool { return !m.Online }
	return i >= 0 && !slices.ContainsFunc(members, isOffline) &&
		!replica.HasDisconnectedDisks(w, d.Name, members[i].Node)
}

// isIntact reports whether all disks are up to date and connected. The votes of other resources are left alone.
func isIntact(w *model.World, d *model.Definition) bool {
	l := Of(w, d)
	return l.diskVotes == l.upToDate && l.changing == 0 && !replica.HasDisconnectedDisks(w, d.Name, "")
}

func hasNodeOutside(w *model.World, d *model.Definition, tied zone.Tied) bool {
	for n := range w.Nodes.All {
		if _, hasReplica := w.Resources.Get(d.Name, n.Name); !hasReplica && w.Online(n.Name) {
			if !tied.MayContain(w, n.Name) {
				return true
			}
		}
	}
	return false
}

// IsIrreplaceableWitness reports whether the diskless replica r breaks the tie between two zones, and no other node in
// service could do so.
func IsIrreplaceableWitness(w *model.World, d *model.Definition, r *model.Resource) bool {
	tied := zone.TiedOf(w, d)
	if tied == nil || r.DRBD == nil || !r.DRBD.HasVote() {
		return false
	}
	for n := range w.Nodes.All {
		isCandidate := w.Online(n.Name) && !replica.IsNodeVacating(w, n.Name)
		if isCandidate && !tied.MayContain(w, n.Name) {
			return false
		}
	}
	return !tied.MayContain(w, r.Node)
}
