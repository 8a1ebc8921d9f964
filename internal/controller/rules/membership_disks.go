package rules

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// withholdDisks does so with every replica that brings an empty disk.
func withholdDisks(tx *model.Tx, d *model.Definition) {
	for _, r := range replicas(tx, d.Name) {
		if brings(r) {
			withholdDisk(tx, r)
		}
	}
}

// withholdDisk announces an empty disk to nobody as long as a node with data has no quorum, or would
// lose it by the vote of a disk that is not there yet. The replica takes part without a disk first:
// then its vote is there as soon as it counts. A replica that waited to join with its disk becomes a
// diskless replica, also where peers have been told: it has never been up. It waits with that while
// only some nodes have quorum, as it would connect nodes that have to stay apart.
func withholdDisk(tx *model.Tx, r *model.Resource) {
	was, known := tx.Base().Resources.Get(r.Definition, r.Node)
	begins := !known || !begun(was)
	withDisk := membership.Joining(r)
	withheld := begun(r) && replica.Empty(r) && (begins || withDisk || !membership.Announced(r)) && outvotes(tx.World, r)
	// A quorum that only the tiebreaker keeps does not come back once it is lost, so the announcement
	// also waits until it is known whether an offline node still replicates.
	undecided := begun(r) && replica.Empty(r) && (begins || !membership.Announced(r)) && len(replica.MayBeOutvoted(tx.World, r)) > 0
	next, m := *r, r.DRBD.Membership
	m.Unannounced = unannounced(withheld || undecided, m.Unannounced)
	if withheld && withDisk && !replica.Divided(tx.World, r.Definition, r.Node) {
		m.Stage = model.StageMember
		next.Toggle, next.ToggleTo, next.Diskless = model.ToggleAddRequested, model.Diskful, model.DRBDDiskless
	}
	remember(tx, &next, m)
}

// outvotes tells whether a node with data lacks quorum, or would if the vote of an empty disk
// counted now.
func outvotes(w *model.World, r *model.Resource) bool {
	return len(replica.WithoutQuorum(w, r.Definition, r.Node))+len(replica.Outvoted(w, r)) > 0
}

// hideDisks keeps the news of an empty disk from the nodes with copies that are away, until they
// have quorum again. A node that comes back with old data would count the vote of a disk that is
// not there, and could use that data with it.
func hideDisks(tx *model.Tx, d *model.Definition) {
	for _, r := range replicas(tx, d.Name) {
		if r.DRBD == nil {
			continue
		}
		var hidden []string
		if r.Toggle == model.ToggleAddRequested && begun(r) && replica.Empty(r) {
			for _, o := range replicas(tx, r.Definition) {
				if !sameNode(o, r) && hiddenFrom(tx.World, r, o) {
					hidden = append(hidden, o.Node)
				}
			}
		}
		m := r.DRBD.Membership
		m.Unannounced = unannounced(!membership.Announced(r), hidden)
		remember(tx, r, m)
	}
}

func hiddenFrom(w *model.World, r, o *model.Resource) bool {
	if o.DRBD == nil || len(o.Volumes) == 0 || o.Inactive || membership.Leaves(o) || o.Diskless != model.Diskful || skipsDisk(o) {
		return false
	}
	was := slices.Contains(r.DRBD.Membership.Unannounced, o.Node)
	return replica.Away(w, o) || was && !replica.Quorate(w, o)
}

// unannounced is the list of nodes that are not told of an empty disk.
func unannounced(everybody bool, nodes []string) []string {
	var out []string
	if everybody {
		out = append(out, model.Everybody)
	}
	for _, n := range nodes {
		if n != model.Everybody {
			out = append(out, n)
		}
	}
	return out
}
