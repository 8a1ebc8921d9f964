package rules

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// missCopy lists the peers that a replica keeps from because they have not been told of a copy.
func missCopy(r *model.Resource) []string { return r.DRBD.Membership.From(model.ApartNewCopy) }

// miscount lists the peers that a replica keeps from because one of the two would count a vote
// without data.
func miscount(r *model.Resource) []string { return r.DRBD.Membership.From(aboutVotes()...) }

func aboutVotes() []model.ApartReason {
	return []model.ApartReason{model.ApartLostDisk, model.ApartNewDisk, model.ApartOldData}
}

// because makes records of peers for one reason.
func because(why model.ApartReason, nodes []string) []model.Apart {
	var out []model.Apart
	for _, n := range nodes {
		out = append(out, model.Apart{Node: n, Why: why})
	}
	return out
}

// keepFromAway keeps all replicas from the nodes that cannot be told of a copy that is about to take
// part, before it does: the new copy waits for all reachable replicas to have heard of this.
func keepFromAway(tx *model.Tx, d *model.Definition) {
	rs := replicas(tx, d.Name)
	var away []string
	for _, r := range rs {
		if r.DRBD != nil && !membership.Leaves(r) && !r.Inactive && replica.Away(tx.World, r) {
			away = append(away, r.Node)
		}
	}
	for _, r := range rs {
		if replica.TakesPart(tx.World, r) {
			setMissCopy(tx, r, append(missCopy(r), away...))
		}
	}
}

// setMissCopy stores the peers that a replica keeps from until they have been told of a copy.
func setMissCopy(tx *model.Tx, r *model.Resource, nodes []string) {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return model.Key(n) == model.Key(r.Node) })
	remember(tx, r, r.DRBD.Membership.With(because(model.ApartNewCopy, nodes), model.ApartNewCopy))
}

// reviewPeers goes through the peers that each replica keeps from: it may connect to a peer that
// has been told by now, and a replica whose disk has failed keeps from a peer that may have old
// data. Diskless replicas come last, as they go by what is found of failed disks.
func reviewPeers(tx *model.Tx, d *model.Definition) {
	for _, disk := range []bool{true, false} {
		for _, r := range replicas(tx, d.Name) {
			if r.DRBD == nil || replica.HasDisk(r) != disk {
				continue
			}
			setMissCopy(tx, r, stillMissCopy(tx.World, r))
			r, _ = tx.Resources.Get(r.Definition, r.Node)
			remember(tx, r, r.DRBD.Membership.With(wrongVotes(tx, r), aboutVotes()...))
		}
	}
}

// stillMissCopy are the peers of missCopy that have not been told yet. As long as any of these peers
// is connected to a replica, all of them stay in the list.
func stillMissCopy(w *model.World, r *model.Resource) []string {
	if len(missCopy(r)) == 0 || len(replica.Unsettled(w, r.Definition, r.Node)) > 0 {
		return missCopy(r)
	}
	return uninformed(w, r.Definition, missCopy(r))
}

// wrongVotes are the peers that a replica must not connect to now, because one of the two would
// count a vote without data.
func wrongVotes(tx *model.Tx, r *model.Resource) []model.Apart {
	switch {
	case replica.HasDisk(r) && skipsDisk(r):
		return because(model.ApartOldData, mayBeOld(tx, r))
	case replica.HasDisk(r):
		return because(model.ApartNewDisk, unawareOfOwnDisk(tx.World, r))
	}
	old, lost := mayBeOldFor(tx.World, r), miscount(r)
	if losesDisk(tx, r) {
		lost = awayWithMetadata(tx, r)
	}
	lost = slices.DeleteFunc(uninformed(tx.World, r.Definition, lost), func(node string) bool { return slices.Contains(old, node) })
	return append(because(model.ApartOldData, old), because(model.ApartLostDisk, lost)...)
}

// losesDisk tells whether the disk of a replica has just gone.
func losesDisk(tx *model.Tx, r *model.Resource) bool {
	was, ok := tx.Base().Resources.Get(r.Definition, r.Node)
	return ok && was.UUID == r.UUID && was.Toggle == model.ToggleRemoving && r.Toggle == model.ToggleNone && r.Diskless != model.Diskful
}

// awayWithMetadata are the nodes with a disk that are not connected with a replica. DRBD counts the
// vote of every connected peer that it takes for diskful, so a node that comes back with old data and
// an old configuration would have a majority.
func awayWithMetadata(tx *model.Tx, r *model.Resource) []string {
	var away []string
	for _, o := range replica.Replicas(tx.World, r.Definition) {
		if !membership.Leaves(o) && replica.HasMetadata(o) && replica.Apart(tx.World, r.Definition, r.Node, o.Node) {
			away = append(away, o.Node)
		}
	}
	return away
}

// unawareOfOwnDisk are the nodes that are to get a disk and have not heard of it, which a replica
// that was away meanwhile must not connect to. It counts the vote of that disk, and nothing keeps
// a node that has not heard from a copy with old data.
func unawareOfOwnDisk(w *model.World, r *model.Resource) []string {
	var out []string
	away := replica.Away(w, r)
	for _, o := range replica.Replicas(w, r.Definition) {
		if sameNode(o, r) || !replica.Adding(o) || !away && !slices.Contains(miscount(r), o.Node) {
			continue
		}
		if !informed(w, o.Definition, o.Node) {
			out = append(out, o.Node)
		}
	}
	return out
}

func uninformed(w *model.World, definition string, nodes []string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return informed(w, definition, node) })
}

// informed tells whether a node follows its newest instruction, or need not any more.
func informed(w *model.World, definition, node string) bool {
	r, ok := w.Resources.Get(definition, node)
	if !ok || r.DRBD == nil || membership.Leaves(r) {
		return true
	}
	return replica.Follows(w, r) && w.Online(node)
}
