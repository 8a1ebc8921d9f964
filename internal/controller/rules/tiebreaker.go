package rules

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// lacked tells whether a definition had no tiebreaker before, although it needed a tiebreaker.
func lacked(w *model.World, d *model.Definition) bool {
	was, ok := w.Definitions.Get(d.Name)
	if !ok {
		return false
	}
	in := replica.Quorum(w, was)
	for i := range in.Members {
		in.Members[i].Inactive = in.Members[i].Inactive || in.Members[i].Deleting
	}
	withJoining(w, was, in.Members)
	return drbd.Tiebreaker(in).Action == drbd.TiebreakerCreate
}

// Retry has the rules look at all replicated definitions anew: for places for tiebreakers that
// were not found before, and for whatever no report has led to. It is for a task that runs
// from time to time.
func Retry(tx *model.Tx) {
	for d := range tx.Definitions.All {
		if d.Deleting == nil && replica.Replicated(d) {
			tx.Revisit(d.Name)
		}
	}
}

// decisions bounds how many decisions follow each other for one definition: promoting a tiebreaker,
// removing a second tiebreaker and keeping a third is the longest way.
const decisions = 8

// keepTiebreaker makes, moves and removes tiebreakers as quorum needs them. All decisions are
// made at once: the rule about the quorum must not go by half of them.
func keepTiebreaker(tx *model.Tx, d *model.Definition) {
	// A place that was not found is not looked for with every report; Retry does.
	search := tx.Asked(d.Name) || tx.Touched().All
	for range decisions {
		in := replica.Quorum(tx.World, d)
		in.Members = eligible(tx, d, in.Members)
		joining := withJoining(tx.World, d, in.Members)
		got := drbd.Tiebreaker(in)
		if joining && got.Action != drbd.TiebreakerCreate {
			return // it is needed until the new disk takes part
		}
		if got.Action == drbd.TiebreakerDelete && exchanging(tx, d) {
			return // it is needed until the new disk is there, and again once a former disk is gone
		}
		if got.Action == drbd.TiebreakerKeep || got.Action == drbd.TiebreakerCreate && !search && lacked(tx.Base(), d) {
			return
		}
		if !act(tx, d, got) {
			return
		}
	}
}

// withJoining counts the replicas that are about to take part as if they did, and tells
// whether there are any: what they need is made before.
func withJoining(w *model.World, d *model.Definition, members []drbd.Member) bool {
	found := false
	for i := range members {
		if r, ok := w.Resources.Get(d.Name, members[i].Node); ok && membership.Joining(r) {
			members[i].Inactive, found = false, true
		}
	}
	return found
}

// exchanging tells whether a replica is about to get a disk, or will take the place of another
// replica.
func exchanging(tx *model.Tx, d *model.Definition) bool {
	return slices.ContainsFunc(replicas(tx, d.Name), func(r *model.Resource) bool {
		return r.Deleting == nil && (replica.Adding(r) || r.Props[replica.KeyMigrateFrom] != "")
	})
}

// eligible bars replicas whose deletion was ordered before this change from taking
// over: nobody knows how much of them is still there.
func eligible(tx *model.Tx, d *model.Definition, members []drbd.Member) []drbd.Member {
	for i := range members {
		m := &members[i]
		if !m.Deleting {
			continue
		}
		if was, ok := tx.Base().Resources.Get(d.Name, m.Node); !ok || was.Deleting != nil {
			m.Inactive = true
		}
	}
	return members
}

// act carries out one decision, and tells whether that changed anything.
func act(tx *model.Tx, d *model.Definition, got drbd.TiebreakerDecision) bool {
	if got.Action == drbd.TiebreakerCreate {
		return createTiebreaker(tx, d, got.Why)
	}
	r, ok := tx.Resources.Get(d.Name, got.Node)
	if !ok {
		return false
	}
	next := *r
	switch got.Action {
	case drbd.TiebreakerPromote:
		next.Diskless = model.DRBDDiskless
		tx.PutResource(&next)
		note(tx, v1.InfoTieBreakerTakeover, d.Name, got.Node, got.Why, "The tiebreaker on node '"+got.Node+"' became an ordinary diskless replica.")
	case drbd.TiebreakerDelete:
		replica.Delete(tx, r)
		if gone, ok := tx.Resources.Get(d.Name, r.Node); ok && gone.DRBD != nil {
			setStaying(tx, gone, mustStay(tx, d, gone))
		}
		note(tx, v1.InfoTieBreakerDeleting, d.Name, got.Node, got.Why, "The tiebreaker of resource '"+d.Name+"' on node '"+got.Node+"' is being deleted.")
	case drbd.TiebreakerTakeOver:
		return takeOver(tx, d, r, got)
	default:
		return false
	}
	return true
}

// takeOver keeps a replica that was to be deleted as the tiebreaker, and tells whether that is
// possible.
func takeOver(tx *model.Tx, d *model.Definition, r *model.Resource, got drbd.TiebreakerDecision) bool {
	next := *r
	next.Deleting = nil
	if !got.ToDiskless && r.Toggle == model.ToggleNone {
		next.Diskless = model.Tiebreaker
		tx.PutResource(&next)
	} else if _, err := replica.BeginRemove(tx, &next, model.Tiebreaker); err != nil {
		return false // without another disk there is no tie to break; the deletion stays
	}
	note(tx, v1.InfoTieBreakerTakeover, d.Name, r.Node, got.Why, "The replica of resource '"+d.Name+"' on node '"+r.Node+"' becomes the tiebreaker.")
	return true
}

// lacksInTheEnd tells whether a tiebreaker is needed also when the replicas that are being replaced
// are gone.
func lacksInTheEnd(tx *model.Tx, d *model.Definition) bool {
	leaving := map[string]bool{}
	for _, r := range replicas(tx, d.Name) {
		if from := r.Props[replica.KeyMigrateFrom]; from != "" {
			leaving[model.Key(from)] = true
		}
	}
	in := replica.Quorum(tx.World, d)
	in.Members = slices.DeleteFunc(eligible(tx, d, in.Members), func(m drbd.Member) bool { return leaving[model.Key(m.Node)] })
	withJoining(tx.World, d, in.Members)
	return drbd.Tiebreaker(in).Action == drbd.TiebreakerCreate
}

func createTiebreaker(tx *model.Tx, d *model.Definition, why string) bool {
	stack := replica.Stack(tx.World, d, nil)
	c, ok := placement.Tiebreaker(tx.World, d, stack)
	if !ok {
		if !lacksInTheEnd(tx, d) {
			return false
		}
		tx.Note(v1.ApiCallRc{RetCode: v1.WarnNotEnoughNodesForTieBreaker | v1.MaskResource | v1.MaskCreate,
			Message:    "Resource '" + d.Name + "' gets no tiebreaker.",
			Cause:      "every other node is offline, has no DRBD, is not to be placed on, or there is none",
			Details:    why,
			Correction: "Add a node with a satellite and DRBD; it is then used by itself. Without a third vote the loss of one node costs quorum or risks diverging data.",
			ObjRefs:    map[string]string{"RscDfn": d.Name}})
		return false
	}
	if _, err := replica.Add(tx, replica.New{Definition: d.Name, Node: c.Node, Pool: c.Pool, Stack: stack, Diskless: model.Tiebreaker}); err != nil {
		// A change is not refused because its tiebreaker cannot be made, such as for want
		// of a port on that node.
		tx.Note(v1.ApiCallRc{RetCode: v1.WarnNotEnoughNodesForTieBreaker | v1.MaskResource | v1.MaskCreate,
			Message: "Resource '" + d.Name + "' gets no tiebreaker on node '" + c.Node + "'.", Cause: err.Error(), Details: why,
			Correction: "Mend the cause; it is tried again by itself.",
			ObjRefs:    map[string]string{"RscDfn": d.Name, "Node": c.Node}})
		return false
	}
	note(tx, v1.InfoTieBreakerCreated, d.Name, c.Node, why, "A tiebreaker of resource '"+d.Name+"' was created on node '"+c.Node+"'.")
	return true
}

func note(tx *model.Tx, code v1.Code, definition, node, why, message string) {
	tx.Note(v1.ApiCallRc{RetCode: code | v1.MaskResource | v1.MaskModify, Message: message, Cause: why,
		ObjRefs: map[string]string{"RscDfn": definition, "Node": node}})
}
