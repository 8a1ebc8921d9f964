package rules

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// decideMembership writes down what has to be remembered of who may meet whom. No other rule
// changes that, but for the deletion of a tiebreaker. What follows from it, and the facts of DRBD
// that it rests on, are in package membership.
func decideMembership(tx *model.Tx, d *model.Definition) {
	for _, r := range replicas(tx, d.Name) {
		if r.DRBD != nil {
			setStaying(tx, r, mustStay(tx, d, r))
		}
	}
	if d.Deleting != nil {
		return // nobody gets the data, and nobody needs a vote
	}
	if slices.ContainsFunc(replicas(tx, d.Name), brings) {
		withholdDisks(tx, d)
		keepFromAway(tx, d)
	}
	hideDisks(tx, d)
	advanceStages(tx, d)
	reviewPeers(tx, d)
}

// remember stores what is new to remember of a replica's part in replication.
func remember(tx *model.Tx, r *model.Resource, m model.Membership) {
	if m.Equal(r.DRBD.Membership) {
		return
	}
	next, own := *r, *r.DRBD
	own.Membership, next.DRBD = m, &own
	tx.PutResource(&next)
}

// begun tells whether a replica waits to take part as a copy.
func begun(r *model.Resource) bool {
	return membership.Joining(r) || r.Toggle == model.ToggleAddRequested && r.Deleting == nil
}

// brings tells whether a replica is a copy that is about to take part, or does so without having met
// all its peers.
func brings(r *model.Resource) bool {
	if r.DRBD == nil || r.Deleting != nil || r.Inactive {
		return false
	}
	return begun(r) || replica.Adding(r) || len(missCopy(r)) > 0
}

func sameNode(a, b *model.Resource) bool { return model.Key(a.Node) == model.Key(b.Node) }

func skipsDisk(r *model.Resource) bool { return prop.IsTrue(r.Props[replica.KeySkipDisk]) }
