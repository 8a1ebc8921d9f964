package rules

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/core/zone"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// withholdVotes takes the vote from the diskless replicas in a zone that has half of the disks, while a witness in
// another zone breaks the tie. DRBD needs a majority of the diskless votes for that, which they would take with them.
func withholdVotes(tx *model.Tx, d *model.Definition) {
	tied, all := zone.TiedOf(tx.World, d), replica.Replicas(tx.World, d.Name)
	var witnesses []*model.Resource
	for _, r := range all {
		if tied != nil && isSteadyVoter(r) && !tied.MayContain(tx.World, r.Node) {
			witnesses = append(witnesses, r)
		}
	}
	all = slices.DeleteFunc(all, func(r *model.Resource) bool { return r.DRBD == nil || r.Deleting != nil })
	withheld := make([]bool, len(all))
	for i, r := range all {
		isClient := r.Diskless == model.DRBDDiskless && r.Toggle == model.ToggleNone
		mayTakeOver := func(witness *model.Resource) bool {
			isNew := r.Created == nil && witness.Created != nil
			return r.DRBD.VoteWithheld || isNew || replica.IsConnectedToAllDisks(tx.World, witness)
		}
		withheld[i] = isClient && tied.MayContain(tx.World, r.Node) && slices.ContainsFunc(witnesses, mayTakeOver)
		if isClient && mustDelayVote(tx, r) {
			withheld[i] = true
		}
		if r.Toggle == model.ToggleAddRequested && !membership.IsDiskVisible(r) {
			withheld[i] = r.DRBD.VoteWithheld // see hideDiskFromAllNodes
		}
	}
	if i := evenVoter(all, withheld); i >= 0 {
		withheld[i] = true
	}
	for i, r := range all {
		if withheld[i] != r.DRBD.VoteWithheld {
			next, settings := *r, *r.DRBD
			settings.VoteWithheld, next.DRBD = withheld[i], &settings
			tx.PutResource(&next)
		}
	}
}

// mustDelayVote reports whether a new diskless vote must wait for a disk whose satellite is offline. That disk could
// still win a tie with the voters that it knows, while the other disk wins it with the new voters.
func mustDelayVote(tx *model.Tx, r *model.Resource) bool {
	hadVote := func(o *model.Resource) bool {
		old, ok := tx.Base().Resources.Get(o.Definition, o.Node)
		return ok && membership.IsInPeerConfig(old) && old.DRBD.HasVote()
	}
	isMember := membership.IsInPeerConfig(r)
	if r.DRBD.Client || (isMember && hadVote(r)) {
		return false
	}
	all := replicas(tx, r.Definition)
	isOfflineDisk := func(o *model.Resource) bool { return replica.HasActiveDisk(o) && !tx.Online(o.Node) }
	isKnownVoter := func(o *model.Resource) bool {
		isDiskless := membership.IsInPeerConfig(o) && membership.IsDisklessForAllPeers(o)
		// A voter that is added in this transaction counts too if r joins only later.
		return isDiskless && o.DRBD.HasVote() && (hadVote(o) || !isMember)
	}
	return slices.ContainsFunc(all, isOfflineDisk) && slices.ContainsFunc(all, isKnownVoter)
}

// evenVoter returns the index of a diskless voter without which their number is odd, or -1 if that is not needed. DRBD
// on a node without a vote counts its own even so. Two such nodes could each win a tie with half of the voters.
func evenVoter(all []*model.Resource, withheld []bool) (index int) {
	voters, clients := 0, 0
	index = -1
	for i, r := range all {
		switch {
		case r.DRBD.Client || withheld[i]:
			clients++
		case isSteadyVoter(r):
			voters++
			if r.Diskless == model.DRBDDiskless && (index < 0 || !all[index].DRBD.VoteWithheld) {
				index = i
			}
		}
	}
	if clients < 2 || voters%2 != 0 {
		return -1
	}
	return index
}

// isSteadyVoter reports whether r is a diskless replica that is meant to keep its vote.
func isSteadyVoter(r *model.Resource) bool {
	isDiskless := r.Diskless != model.Diskful && r.Toggle == model.ToggleNone
	isActive := r.Deleting == nil && !r.Inactive && r.DRBD != nil
	return isDiskless && isActive && !r.DRBD.Client
}

// awaitsSuccessor reports whether the automatic deletion of a tiebreaker must wait, because the diskless replica that
// takes over its task has not connected to the disks yet.
func awaitsSuccessor(w *model.World, r *model.Resource) bool {
	hasBegun := membership.IsLeaving(r) && r.DeletionCount > 0
	if !r.Surplus || r.Diskless == model.Diskful || hasBegun {
		return false
	}
	awaits, disks := false, 0
	for _, o := range replica.Replicas(w, r.Definition) {
		if membership.HasDiskVote(o) {
			disks++
		}
		if !isSteadyVoter(o) {
			continue
		}
		if !o.DRBD.VoteWithheld && replica.IsConnectedToAllDisks(w, o) {
			return false
		}
		awaits = true
	}
	return awaits && disks%2 == 0
}

// tiedNodes returns the nodes that cannot be the witness of a resource, with the reason.
func tiedNodes(w *model.World, d *model.Definition) map[string]string {
	tied, out := zone.TiedOf(w, d), map[string]string{}
	for n := range w.Nodes.All {
		if tied.MayContain(w, n.Name) {
			out[n.Name] = "it may be in a zone with half of the disks"
		}
	}
	return out
}
