package backingup

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// A snapshot is copied to a new replica by a move that keeps its source.

const kindSnapshotCopy = "snapshot-copy"

func advance(tx *model.Tx, d *model.Definition) {
	startMoves(tx, d)
	for _, r := range slices.Collect(tx.Resources.Under(d.Name)) {
		for _, uuid := range r.WantedSnapshots {
			if isOver := startCopy(tx, d, r, uuid); isOver {
				replica.ForgetWantedSnapshot(tx, d.Name, r.Node, uuid)
			}
		}
	}
}

// startCopy starts to copy a snapshot if it is its turn. It reports whether there is nothing left to do.
func startCopy(tx *model.Tx, d *model.Definition, r *model.Resource, uuid string) (isOver bool) {
	all := slices.Collect(tx.Snapshots.Under(d.Name))
	i := slices.IndexFunc(all, func(s *model.SnapshotDefinition) bool { return s.UUID == uuid })
	if i < 0 || all[i].Deleting != nil || snapshotting.IsTemporary(tx.World, all[i]) {
		return true
	}
	s := all[i]
	if _, has := s.OnNode(r.Node); has || (r.Diskless != model.Diskful && !replica.IsAddingDisk(r)) {
		return true
	}
	// A move needs a destination without the snapshot, so it goes first.
	isMoving := d.Moves != nil || slices.ContainsFunc(s.Nodes, func(n model.SnapshotNode) bool { return n.Moving })
	if isMoving || d.Deleting != nil || isTransferring(tx.World, d) || !isReady(tx.World, r) {
		return false
	}
	from, ok := bestSource(tx.World, s)
	if !ok {
		return false
	}
	t := &model.Transfer{ID: tx.NewUUID(), Kind: model.TransferMove, Remote: model.LocalRemote, KeepsSource: true,
		Definition: d.Name, Snapshot: s.Name, SnapshotUUID: s.UUID, PreferredNode: from.Node,
		NewPart: new(partFor(tx, r, from)), Phase: model.TransferQueued, Requested: tx.Now}
	if !CanMove(tx.World, from) || !CanMove(tx.World, *t.NewPart) {
		refuseCopy(tx, t)
		return true
	}
	Start(tx, t)
	return false
}

// bestSource returns an online part of a snapshot. A suspect part is used only if all parts are suspect.
func bestSource(w *model.World, s *model.SnapshotDefinition) (model.SnapshotNode, bool) {
	for _, n := range s.Nodes {
		isComplete := n.Created != nil && n.Deleting == nil && !w.SnapshotLost(s, n)
		if isComplete && w.Online(n.Node) && !snapshotting.IsAvoided(w, s, n) {
			return n, true
		}
	}
	return model.SnapshotNode{}, false
}

// refuseCopy leaves a failed operation, which raises an alert.
func refuseCopy(tx *model.Tx, t *model.Transfer) {
	operation.Start(tx, model.Operation{ID: t.ID, Kind: kindSnapshotCopy, Resources: []string{t.Definition},
		Subject: subject(t), Background: true})
	operation.End(tx, t.ID, apierror.New(v1.FailSnapshotsNotSupported, "%s", copyFailure(t)).
		Because("it has external metadata, or one of the storage pools cannot transfer snapshots").
		Fix("Take a new snapshot, which includes that node."))
}

func copyFailure(t *model.Transfer) string {
	return "Snapshot '" + t.Snapshot + "' of resource '" + t.Definition + "' was not copied to node '" +
		t.NewPart.Node + "'."
}
