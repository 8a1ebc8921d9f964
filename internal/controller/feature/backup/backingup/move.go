package backingup

import (
	"fmt"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/restoring"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// A snapshot follows its replica in an evacuation or a move with two transfers: the sender offers it on the old
// node, and the receiver downloads it. The new part is added to the snapshot only when it is complete, and the
// old part is deleted in the same transaction.

// minFreePercent is the part of a pool that must remain free after a move. A moved snapshot shares no blocks, so
// it may need much more space than before.
const minFreePercent = 10

// CanMove reports whether the part of a snapshot can follow its replica to another node.
func CanMove(w *model.World, n model.SnapshotNode) bool {
	return model.HasLayer(n.Stack, v1.LayerTypeDrbd) && n.Created != nil &&
		!slices.ContainsFunc(n.Devices, func(d model.SnapshotDevice) bool {
			return len(d.Parts) > 0 || !isShippable(w, n.Node, d.Pool)
		})
}

func isShippable(w *model.World, node, pool string) bool {
	p, ok := w.Pools.Get(node, pool)
	return ok && capability.Of(p.Kind).Has(capability.Shippable)
}

// SetMoving sets whether the part of a snapshot on a node is waiting to be moved.
func SetMoving(tx *model.Tx, s *model.SnapshotDefinition, node string, moving bool) {
	next := *s
	next.Nodes = slices.Clone(s.Nodes)
	for i, n := range next.Nodes {
		if model.Key(n.Node) == model.Key(node) {
			next.Nodes[i].Moving = moving
		}
	}
	tx.PutSnapshot(&next)
}

// startMoves starts to move the next snapshot of a definition for which a new replica is ready.
func startMoves(tx *model.Tx, d *model.Definition) {
	for s := range tx.Snapshots.Under(d.Name) {
		for _, n := range s.Nodes {
			if !n.Moving || n.Deleting != nil || isBusy(tx.World, d, s, n) {
				continue
			}
			part, ok := destination(tx, s, n)
			if !ok {
				continue
			}
			Start(tx, &model.Transfer{ID: tx.NewUUID(), Kind: model.TransferMove, Remote: model.LocalRemote,
				Definition: d.Name, Snapshot: s.Name, SnapshotUUID: s.UUID, PreferredNode: n.Node, NewPart: &part,
				Phase: model.TransferQueued, Requested: tx.Now})
			return
		}
	}
}

// isBusy reports whether a move has to wait for other work.
func isBusy(w *model.World, d *model.Definition, s *model.SnapshotDefinition, n model.SnapshotNode) bool {
	node, _ := w.Nodes.Get(n.Node)
	isLeaving := node.Evacuating || d.RunningMove().From.Node == n.Node
	if !isLeaving || !w.Online(n.Node) || d.Deleting != nil {
		return true
	}
	return isTransferring(w, d) || IsNeeded(w, s, n.Node)
}

// isTransferring reports whether a snapshot of a definition is being moved or copied.
func isTransferring(w *model.World, d *model.Definition) bool {
	for t := range w.Transfers.Under(d.Name) {
		if t.Kind == model.TransferMove {
			return true
		}
	}
	return false
}

// IsNeeded reports whether a restore, a rollback or a backup relies on the part of a snapshot.
func IsNeeded(w *model.World, s *model.SnapshotDefinition, node string) bool {
	_, isRestoring := restoring.ReplicaInProgress(w, s, node)
	d, ok := w.Definitions.Get(s.Definition)
	isRollingBack := ok && d.Rollback != nil
	for t := range w.Transfers.Under(s.Definition) {
		if t.Kind != model.TransferMove && snapshotting.IsUsedBy(s, t) {
			return true
		}
	}
	return isRestoring || isRollingBack
}

// CanFollow reports whether the part of a snapshot can be transferred to a replica that is ready for it.
func CanFollow(tx *model.Tx, s *model.SnapshotDefinition, part model.SnapshotNode) bool {
	_, ok := destination(tx, s, part)
	return ok && CanMove(tx.World, part) && !tx.SnapshotLost(s, part)
}

// destination returns the new part for a node that has an up-to-date replica but not the snapshot.
func destination(tx *model.Tx, s *model.SnapshotDefinition, from model.SnapshotNode) (model.SnapshotNode, bool) {
	d, _ := tx.Definitions.Get(s.Definition)
	for _, r := range replica.Replicas(tx.World, s.Definition) {
		if m := d.RunningMove(); m.From.Node == from.Node && m.To.Node != r.Node {
			continue
		}
		if _, hasSnapshot := s.OnNode(r.Node); hasSnapshot || !isReady(tx.World, r) {
			continue
		}
		if part := partFor(tx, r, from); CanMove(tx.World, part) {
			return part, true
		}
	}
	return model.SnapshotNode{}, false
}

// isReady reports whether a replica's node can receive snapshots.
func isReady(w *model.World, r *model.Resource) bool {
	hasData := replica.HasActiveDisk(r) && len(r.Volumes) > 0 && replica.IsUpToDate(w, r)
	return hasData && !replica.IsNodeVacating(w, r.Node)
}

// partFor returns a new part with the content of from, in the pools of a replica.
func partFor(tx *model.Tx, r *model.Resource, from model.SnapshotNode) model.SnapshotNode {
	part := model.SnapshotNode{Node: r.Node, UUID: tx.NewUUID(), Stack: from.Stack, PeerSlots: from.PeerSlots,
		Created: from.Created, Suspicion: from.Suspicion, CopyOf: from.ContentID()}
	for _, dev := range from.Devices {
		v, has := r.Volume(dev.Number)
		if !has {
			v = r.Volumes[0] // the volume was deleted after the snapshot
		}
		dev.UUID, dev.Pool = tx.NewUUID(), v.Pool
		part.Devices = append(part.Devices, dev)
	}
	return part
}

// MoveVolumes returns the volumes of the job for either transfer of a move.
func MoveVolumes(w *model.World, t *model.Transfer) (out []link.ShipVolume) {
	part := *t.NewPart
	if s, ok := w.Snapshots.Get(t.Definition, t.Snapshot); ok && t.From == nil {
		part, _ = s.OnNode(t.Node)
	}
	for _, d := range part.Devices {
		out = append(out, link.ShipVolume{Number: d.Number, UUID: d.UUID, Pool: d.Pool, SizeKiB: t.SizesKiB[d.Number],
			Objects: []link.ShipObject{{Key: fmt.Sprint("volume-", d.Number)}}})
	}
	return out
}

const receiverSuffix = "-receiver"

// StartReceiver starts the download of a snapshot that the sender's node offers, unless it is running.
func StartReceiver(tx *model.Tx, sender *model.Transfer, rep link.ShipReport, from *model.Sender) {
	if receiver, exists := tx.Transfers.Get(sender.Definition, sender.ID+receiverSuffix); exists {
		if receiver.From.Token != from.Token {
			restarted := *sender
			restarted.Retries = 1
			Fail(tx, &restarted, "the satellite on node '"+sender.Node+"' was restarted; the move is repeated", false)
		}
		return
	}
	t := *sender
	t.ID, t.Node, t.From, t.Bytes = sender.ID+receiverSuffix, sender.NewPart.Node, from, rep.TotalKiB<<10
	t.SizesKiB = map[int]int64{}
	for _, v := range rep.Volumes {
		t.SizesKiB[v.Number] = v.SizeKiB
	}
	if pool := fullPool(tx.World, &t); pool != "" {
		Fail(tx, sender, fmt.Sprintf("less than %d %% of storage pool '%s' on node '%s' would remain free",
			minFreePercent, pool, t.Node), false)
		return
	}
	tx.PutTransfer(&t)
}

// fullPool returns a pool that has no room for a new receiver in addition to the node's other receivers, or "".
func fullPool(w *model.World, receiver *model.Transfer) string {
	neededKiB := receiver.Bytes >> 10
	for t := range w.Transfers.All {
		if t.Kind == model.TransferMove && t.Node == receiver.Node {
			neededKiB += t.Bytes >> 10
		}
	}
	for _, d := range receiver.NewPart.Devices {
		st, ok := w.PoolStatus.Get(receiver.Node, d.Pool)
		if !ok || st.FreeKiB-neededKiB < st.TotalKiB*minFreePercent/100 {
			return d.Pool
		}
	}
	return ""
}

// senderOf returns the sender that belongs to a receiver.
func senderOf(w *model.World, receiver *model.Transfer) *model.Transfer {
	t, _ := w.Transfers.Get(receiver.Definition, receiver.Operation)
	return t
}

// FinishMove replaces the old part of a snapshot with the part that the receiver has completed.
func FinishMove(tx *model.Tx, receiver *model.Transfer) {
	sender := senderOf(tx.World, receiver)
	s, ok := tx.Snapshots.Get(sender.Definition, sender.Snapshot)
	isCurrent := ok && s.UUID == sender.SnapshotUUID && s.Deleting == nil
	if !isCurrent || sender.Phase != model.TransferRunning {
		Fail(tx, receiver, "its snapshot was deleted", false) // an earlier failure of the sender takes precedence
		return
	}
	if IsNeeded(tx.World, s, sender.Node) {
		return // the receiver's next report repeats this
	}
	tx.DeleteTransfer(receiver)
	tx.DeleteTransfer(sender)
	next := *s
	next.Nodes = append(slices.Clone(s.Nodes), *sender.NewPart)
	if sender.KeepsSource {
		tx.PutSnapshot(&next)
	} else {
		snapshotting.Delete(tx, &next, sender.Node)
	}
	stopMoving(tx, sender)
}

// CleanUpMove ends a transfer of a failed move, once its node has stopped working on it. The sender ends last.
func CleanUpMove(tx *model.Tx, t *model.Transfer) {
	if t.From != nil {
		tx.DeleteTransfer(t)
		deleteNewPart(tx, t)
		if sender := senderOf(tx.World, t); sender.Phase != model.TransferCleaning {
			Fail(tx, sender, t.Problem, t.Aborted)
		}
		return
	}
	receiver, exists := tx.Transfers.Get(t.Definition, t.ID+receiverSuffix)
	switch {
	case !exists:
		tx.DeleteTransfer(t)
		stopMoving(tx, t)
	case receiver.Phase != model.TransferCleaning:
		Fail(tx, receiver, t.Problem, t.Aborted)
	}
}

// deleteNewPart makes a receiver's node remove what it has downloaded.
func deleteNewPart(tx *model.Tx, t *model.Transfer) {
	next := model.SnapshotDefinition{Definition: t.Definition, Name: t.Snapshot, UUID: t.SnapshotUUID,
		Deleting: &tx.Now}
	if s, ok := tx.Snapshots.Get(t.Definition, t.Snapshot); ok {
		next = *s
	}
	_, nodeExists := tx.Nodes.Get(t.Node)
	_, definitionExists := tx.Definitions.Get(t.Definition)
	if _, hasPart := next.OnNode(t.Node); nodeExists && definitionExists && !hasPart {
		part := *t.NewPart
		part.Created, part.Deleting = nil, &tx.Now
		next.Nodes = append(slices.Clone(next.Nodes), part)
		tx.PutSnapshot(&next)
	}
}

// stopMoving ends the operation of a move. Unless its sender was restarted, a failed move is repeated only by
// another evacuation request.
func stopMoving(tx *model.Tx, sender *model.Transfer) {
	if s, ok := tx.Snapshots.Get(sender.Definition, sender.Snapshot); ok && !sender.KeepsSource {
		SetMoving(tx, s, sender.PreferredNode, sender.Retries > 0)
	}
	if sender.Retries == 0 {
		replica.ForgetWantedSnapshot(tx, sender.Definition, sender.NewPart.Node, sender.SnapshotUUID)
	}
	End(tx, sender)
}
