package rules

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/core/risk"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/all"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// wasMissingTiebreaker reports whether a definition needed a tiebreaker but had none in w.
func wasMissingTiebreaker(w *model.World, d *model.Definition) bool {
	previous, ok := w.Definitions.Get(d.Name)
	if !ok {
		return false
	}
	in := risk.TiebreakerInput(w, previous)
	for i := range in.Members {
		in.Members[i].Inactive = in.Members[i].Inactive || in.Members[i].Deleting
	}
	countJoiningAsActive(w, previous, in.Members)
	return drbd.DecideTiebreaker(in).Action == drbd.TiebreakerCreate
}

// NeedsRevisit reports whether the rules may change a definition although nothing has touched it. That is the
// case while it is changing or is missing a tiebreaker, because any other node may become eligible.
func NeedsRevisit(w *model.World, d *model.Definition) bool {
	if slices.ContainsFunc(d.Volumes, func(vd model.VolumeDefinition) bool { return vd.Stopping }) {
		return true // see volumeStopTimeout
	}
	if d.Deleting != nil || !replica.IsReplicated(d) {
		return false
	}
	isUndecided := drbd.DecideTiebreaker(risk.TiebreakerInput(w, d)).Action != drbd.TiebreakerKeep
	return isUndecided || wasMissingTiebreaker(w, d) || len(all.Waits(w, d)) > 0
}

// tiebreakerDefinitions returns the affected definitions. When a node returns to service, it adds those that lack a
// tiebreaker, so that they get it before the maintenance of the next node begins.
func tiebreakerDefinitions(tx *model.Tx) []*model.Definition {
	out := affectedLiveDRBDDefinitions(tx)
	if !hasNodeReturnedToService(tx) {
		return out
	}
	for d := range tx.Definitions.All {
		if d.Deleting == nil && replica.IsReplicated(d) && wasMissingTiebreaker(tx.World, d) {
			out = append(out, d)
		}
	}
	slices.SortFunc(out, byName)
	return slices.Compact(out)
}

// hasNodeReturnedToService reports whether the transaction ends the maintenance, evacuation or eviction of a node.
func hasNodeReturnedToService(tx *model.Tx) bool {
	isOut := func(n *model.Node) bool { return n.Maintenance != nil || n.Evacuating || n.Evicted }
	return slices.ContainsFunc(tx.Touched().DirectNodes, func(node string) bool {
		before, existed := tx.Base().Nodes.Get(node)
		now, exists := tx.Nodes.Get(node)
		return existed && exists && isOut(before) && !isOut(now)
	})
}

// maxDecisions limits the number of consecutive tiebreaker decisions for one definition. The longest real
// sequence has three: one tiebreaker becomes an ordinary diskless replica, a second is removed and a third is
// kept.
const maxDecisions = 8

// reconcileTiebreaker creates, moves and removes tiebreakers as quorum requires. It applies all decisions at
// once, so that the quorum rule never sees an intermediate state.
func reconcileTiebreaker(tx *model.Tx, d *model.Definition) {
	// If no node was found earlier, do not search again on every report. See NeedsRevisit for the retry.
	hasFreedNode := len(replica.Replicas(tx.Base(), d.Name)) > len(replicas(tx, d.Name))
	searchAgain := tx.ChangedByRequest(d.Name) || tx.Touched().All || hasFreedNode || hasNodeReturnedToService(tx)
	for range maxDecisions {
		in := risk.TiebreakerInput(tx.World, d)
		in.Members = excludeEarlierDeletions(tx, d, in.Members)
		hasJoining := countJoiningAsActive(tx.World, d, in.Members)
		decision := drbd.DecideTiebreaker(in)
		if hasJoining && decision.Action != drbd.TiebreakerCreate {
			return // keep the tiebreaker until the new disk has joined
		}
		if decision.Action == drbd.TiebreakerDelete && isAddingOrMigratingDisk(tx, d) {
			return // keep the tiebreaker: it is needed again once the replaced disk is gone
		}
		if decision.Action == drbd.TiebreakerKeep {
			return
		}
		if decision.Action == drbd.TiebreakerCreate && !searchAgain && wasMissingTiebreaker(tx.Base(), d) {
			return
		}
		if !applyDecision(tx, d, decision) {
			return
		}
	}
}

// countJoiningAsActive marks the joining replicas in members as active and reports whether there are any, so
// that a tiebreaker that they need is created before they join.
func countJoiningAsActive(w *model.World, d *model.Definition, members []drbd.Member) bool {
	found := false
	for i := range members {
		switch r, ok := w.Resources.Get(d.Name, members[i].Node); {
		case ok && membership.IsJoining(r):
			members[i].Inactive, found = false, true
		case ok && replica.IsSecondDiskVote(w, r):
			members[i].Diskless, found = false, true
		}
	}
	return found
}

// isAddingOrMigratingDisk reports whether a replica is getting a disk or is the target of a migration.
func isAddingOrMigratingDisk(tx *model.Tx, d *model.Definition) bool {
	return slices.ContainsFunc(replicas(tx, d.Name), func(r *model.Resource) bool {
		return r.Deleting == nil && (replica.IsAddingDisk(r) || r.Props[replica.KeyMigrateFrom] != "")
	})
}

// excludeEarlierDeletions prevents replicas that were deleted before this transaction from becoming the
// tiebreaker, because it is unknown how much of them still exists.
func excludeEarlierDeletions(tx *model.Tx, d *model.Definition, members []drbd.Member) []drbd.Member {
	for i := range members {
		m := &members[i]
		if !m.Deleting {
			continue
		}
		if previous, ok := tx.Base().Resources.Get(d.Name, m.Node); !ok || previous.Deleting != nil {
			m.Inactive = true
		}
	}
	return members
}

// applyDecision carries out one decision and reports whether anything changed.
func applyDecision(tx *model.Tx, d *model.Definition, decision drbd.TiebreakerDecision) bool {
	if decision.Action == drbd.TiebreakerCreate {
		return createTiebreaker(tx, d, decision.Reason)
	}
	r, ok := tx.Resources.Get(d.Name, decision.Node)
	if !ok {
		return false
	}
	switch decision.Action {
	case drbd.TiebreakerToDiskless:
		tx.PutResource(asOrdinaryDiskless(r))
		addNote(tx, v1.InfoTieBreakerTakeover, d.Name, decision.Node, decision.Reason,
			"The tiebreaker on node '"+decision.Node+"' became an ordinary diskless replica.")
	case drbd.TiebreakerDelete:
		next := *r
		next.Surplus = true
		replica.Delete(tx, &next)
		if deleted, ok := tx.Resources.Get(d.Name, r.Node); ok && deleted.DRBD != nil {
			setDeletionDeferred(tx, deleted, mustDeferDeletion(tx, d, deleted))
		}
		addNote(tx, v1.InfoTieBreakerDeleting, d.Name, decision.Node, decision.Reason,
			"The tiebreaker of resource '"+d.Name+"' on node '"+decision.Node+"' is being deleted.")
	case drbd.TiebreakerReuseReplica:
		return convertToTiebreaker(tx, d, r, decision)
	default:
		return false
	}
	return true
}

// asOrdinaryDiskless returns a copy of r that neither is a tiebreaker nor becomes one when its disk has been removed.
func asOrdinaryDiskless(r *model.Resource) *model.Resource {
	next := *r
	if next.Diskless == model.Tiebreaker {
		next.Diskless = model.DRBDDiskless
	}
	if next.ToggleTo == model.Tiebreaker {
		next.ToggleTo = model.DRBDDiskless
	}
	return &next
}

// convertToTiebreaker keeps a replica that was about to be deleted as the tiebreaker, and reports whether
// that was possible.
func convertToTiebreaker(tx *model.Tx, d *model.Definition, r *model.Resource, decision drbd.TiebreakerDecision) bool {
	next := *r
	next.Deleting, next.Surplus = nil, false
	if !decision.RemoveDisk && r.Toggle == model.ToggleNone {
		next.Diskless = model.Tiebreaker
		tx.PutResource(&next)
	} else if _, err := replica.StartRemoveDisk(tx, &next, model.Tiebreaker); err != nil {
		return false // without another disk there is no tie to break, so the deletion proceeds
	}
	tx.EndLiveMigration(d.Name, r.Node) // as its deletion would have done
	addNote(tx, v1.InfoTieBreakerTakeover, d.Name, r.Node, decision.Reason,
		"The replica of resource '"+d.Name+"' on node '"+r.Node+"' becomes the tiebreaker.")
	return true
}

// needsTiebreakerAfterMigration reports whether a tiebreaker is still needed once the sources of all
// migrations are gone.
func needsTiebreakerAfterMigration(tx *model.Tx, d *model.Definition) bool {
	leaving := map[string]bool{}
	for _, r := range replicas(tx, d.Name) {
		if from := r.Props[replica.KeyMigrateFrom]; from != "" {
			leaving[model.Key(from)] = true
		}
	}
	in := risk.TiebreakerInput(tx.World, d)
	in.Members = slices.DeleteFunc(excludeEarlierDeletions(tx, d, in.Members), func(m drbd.Member) bool {
		return leaving[model.Key(m.Node)]
	})
	countJoiningAsActive(tx.World, d, in.Members)
	return drbd.DecideTiebreaker(in).Action == drbd.TiebreakerCreate
}

func createTiebreaker(tx *model.Tx, d *model.Definition, reason string) bool {
	stack := replica.Stack(tx.World, d, nil)
	c, ok := placement.PlaceTiebreaker(tx.World, d, stack, tiedNodes(tx.World, d))
	hasVoter := slices.ContainsFunc(replica.Replicas(tx.World, d.Name), isSteadyVoter)
	if !ok && !hasVoter {
		c, ok = placement.PlaceTiebreaker(tx.World, d, stack, nil) // it covers the failure of a node
	}
	if !ok && !hasVoter {
		c, ok = placeOfDepartedVoter(tx, d, stack)
	}
	if !ok {
		if hasVoter || d.Moves != nil || !needsTiebreakerAfterMigration(tx, d) {
			return false
		}
		fix := replica.TiebreakerAdvice(tx.World, d)
		tx.Note(v1.ApiCallRc{
			RetCode: v1.WarnNotEnoughNodesForTieBreaker | v1.MaskResource | v1.MaskCreate,
			Message: "No tiebreaker was created for resource '" + d.Name + "'.",
			Cause: "no other node is online, supports DRBD and allows automatic placement " +
				"(property AutoplaceTarget)",
			Details:    reason,
			Correction: fix + " Without a third vote, the loss of one node costs quorum or risks a split brain.",
			ObjRefs:    map[string]string{"RscDfn": d.Name},
		})
		return false
	}
	if _, err := replica.Add(tx, replica.Spec{
		Definition: d.Name,
		Node:       c.Node,
		Pool:       c.Pool,
		Stack:      stack,
		Diskless:   model.Tiebreaker,
	}); err != nil {
		// Do not reject the change just because its tiebreaker cannot be created, for example because the
		// node has no free port.
		tx.Note(v1.ApiCallRc{
			RetCode:    v1.WarnNotEnoughNodesForTieBreaker | v1.MaskResource | v1.MaskCreate,
			Message:    "No tiebreaker was created for resource '" + d.Name + "' on node '" + c.Node + "'.",
			Cause:      err.Error(),
			Details:    reason,
			Correction: "Fix the cause. The creation is retried automatically.",
			ObjRefs:    map[string]string{"RscDfn": d.Name, "Node": c.Node},
		})
		return false
	}
	addNote(tx, v1.InfoTieBreakerCreated, d.Name, c.Node, reason,
		"A tiebreaker of resource '"+d.Name+"' was created on node '"+c.Node+"'.")
	return true
}

// placeOfDepartedVoter returns the place of a third vote that this transaction has removed. A deletion on an online
// node keeps the vote even if the node takes no new replicas, as in maintenance mode. One that had to wait for its node
// must end in the same way, or quorum would be turned off.
func placeOfDepartedVoter(tx *model.Tx, d *model.Definition, stack []v1.LayerType) (placement.Location, bool) {
	node := replica.DepartingVoter(tx.Base(), d.Name)
	if _, remains := tx.Resources.Get(d.Name, node); remains || !tx.Online(node) {
		return placement.Location{}, false
	}
	_, isUnfit := placement.UnfitForTiebreaker(tx.World, d, stack)[node]
	return placement.Location{Node: node}, !isUnfit && !replica.IsNodeVacating(tx.World, node)
}

func addNote(tx *model.Tx, code v1.Code, definition, node, reason, message string) {
	tx.Note(v1.ApiCallRc{RetCode: code | v1.MaskResource | v1.MaskModify, Message: message, Cause: reason,
		ObjRefs: map[string]string{"RscDfn": definition, "Node": node}})
}
