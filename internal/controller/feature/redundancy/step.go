package redundancy

import (
	"cmp"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/placer"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// The functions that take a step return why the move is blocked, or "".

func startMove(tx *model.Tx, d *model.Definition, isRepair bool) string {
	m := d.Moves.Moves[0]
	if m.From.Node != "" {
		source := diskAt(tx.World, d.Name, m.From)
		switch {
		case source == nil:
			fail(tx, d, "the replica was deleted, deactivated or changed in the meantime")
			return ""
		case m.To.Node == "":
			return removeSource(tx, d, source, isRepair)
		case replica.MigrationTarget(replica.Replicas(tx.World, d.Name), source.Node) != nil:
			return "the replica is already being migrated to another node"
		}
		if blocker := cmp.Or(offline(tx.World, source.Node), peerBlocker(tx.World, d, source)); blocker != "" {
			return blocker
		}
	}
	if replica.OtherUpToDate(tx.World, d.Name, "") == nil {
		return "no replica is known to be UpToDate"
	}
	previous, existed := tx.Resources.Get(d.Name, m.To.Node)
	if diskAt(tx.World, d.Name, m.To) == nil || m.From.Node != "" {
		// A failed attempt may have written part of the replica.
		if blocker := cmp.Or(offline(tx.World, m.To.Node), addTarget(tx.Trial(), d, m)); blocker != "" {
			return blocker
		}
		addTarget(tx, d, m)
	}
	setPlan(tx, d.Name, &model.MovePlan{Operation: d.Moves.Operation, Moves: d.Moves.Moves, Phase: model.MoveCopying,
		TargetIsNew: !existed || previous.Diskless == model.Tiebreaker})
	return ""
}

// addTarget creates the new disk, if its planned location is still suitable.
func addTarget(tx *model.Tx, d *model.Definition, m model.Move) string {
	pool, ok := tx.Pools.Get(m.To.Node, m.To.Pool)
	if !ok || !hasRoom(tx.World, m.To, m.SizeKiB) {
		return "storage pool " + m.To.String() + " is unusable or too full"
	}
	if r, exists := tx.Resources.Get(d.Name, m.To.Node); exists && r.Diskless == model.Diskful {
		return "node '" + r.Node + "' already has a disk of the resource"
	}
	choice := placer.Decision{Pool: placement.Pool(tx.World, pool)}
	if !m.Returns {
		relocation, err := placement.NewRelocation(tx.World, d)
		if err == nil {
			relocation.Query.StoragePools = nil // a user may have chosen the pool
			_, err = relocation.Place(placement.Nodes(tx.World), []*placer.Pool{choice.Pool},
				cmp.Or(m.From.Node, failedNode(tx.World, d)))
		}
		if err != nil {
			return causeOf(err)
		}
	}
	if _, err := placement.AddReplacement(tx, d, choice, m.From.Node); err != nil {
		return causeOf(err)
	}
	return ""
}

func advanceMove(tx *model.Tx, d *model.Definition) string {
	m := d.RunningMove()
	if d.Moves.Phase == model.MoveRemoving {
		return awaitRemoval(tx, d)
	}
	target, exists := tx.Resources.Get(d.Name, m.To.Node)
	switch {
	case !exists || !replica.WillBeDiskful(tx.World, target):
		fail(tx, d, "the new replica was removed, or its node was lost, evicted or evacuated")
		return ""
	case prop.IsTrue(target.Props[replica.KeySkipDisk]):
		fail(tx, d, "the new disk has failed")
		return ""
	case !replica.IsUpToDate(tx.World, target):
		if _, isRunning := replica.ResyncProgress(tx.World, d.Name, target.Node); isRunning {
			return ""
		}
		return cmp.Or(replicaProblem(tx.World, target), "waiting for the resync to start")
	}
	source := diskAt(tx.World, d.Name, m.From)
	if source == nil {
		finishMove(tx, d)
		return ""
	}
	if problem := poolProblem(tx.World, m.From); problem != "" && tx.Online(source.Node) {
		fail(tx, d, "the new replica is complete, but the old disk cannot be removed: "+problem)
		return ""
	}
	if moveSnapshots(tx, d) {
		return offline(tx.World, source.Node)
	}
	return removeSource(tx, d, source, false)
}

// moveSnapshots makes the snapshots at the source follow their replica, and reports whether any are pending.
func moveSnapshots(tx *model.Tx, d *model.Definition) (isPending bool) {
	from, isFirstCall := d.RunningMove().From, d.Moves.Phase == model.MoveCopying
	for _, s := range snapshotsAt(tx.World, d.Name, from) {
		part, _ := s.OnNode(from.Node)
		isWanted := part.Moving || isFirstCall
		moves := isWanted && !snapshotting.IsTemporary(tx.World, s) && backingup.CanFollow(tx, s, part)
		if moves != part.Moving {
			backingup.SetMoving(tx, s, from.Node, moves)
		}
		isPending = isPending || moves
	}
	if isPending && isFirstCall {
		setPhase(tx, d, model.MoveSnapshots)
	}
	return isPending
}

// removeSource makes the source diskless. That also works while it is in use. A failed disk adds no redundancy, so
// its removal needs only one good peer.
func removeSource(tx *model.Tx, d *model.Definition, source *model.Resource, isRepair bool) string {
	plan := d.Moves
	blocker := cmp.Or(offline(tx.World, source.Node), poolProblem(tx.World, plan.Moves[0].From))
	switch {
	case blocker != "":
	case isRepair && replica.IsUpToDate(tx.World, source) && !replica.HasFailedDisk(tx.World, source):
		setPlan(tx, d.Name, nil) // the disk was repaired while the rebuild was queued
		return ""
	case !replica.HasDataElsewhere(tx.World, source):
		blocker = "no connected replica is UpToDate"
	case len(replica.NodesNeedingDisk(tx.World, source)) > 0:
		blocker = "other nodes would lose quorum"
	case !isRepair:
		blocker = cmp.Or(peerBlocker(tx.World, d, source), returnBlocker(tx, d, source))
	}
	if blocker != "" {
		return blocker
	}
	if _, err := replica.StartRemoveDisk(tx, source, model.DRBDDiskless); err != nil {
		return causeOf(err)
	}
	setPhase(tx, d, model.MoveRemoving)
	return ""
}

// peerBlocker returns why the state of the other replicas does not allow a working disk to be removed.
func peerBlocker(w *model.World, d *model.Definition, source *model.Resource) string {
	if cause, _ := replica.RemovalBlocker(w, d.Name, source.Node); cause != "" {
		return cause
	}
	if slices.ContainsFunc(d.Volumes, func(vd model.VolumeDefinition) bool { return vd.Resize != nil }) {
		return "a volume is being resized"
	}
	isReplaced := d.Moves.Moves[0].To.Node != ""
	for _, r := range replica.Replicas(w, d.Name) {
		switch {
		case r.Node == source.Node || !replica.HasActiveDisk(r):
		case isReplaced && replica.HasFailedDisk(w, r):
		case !replica.IsUpToDate(w, r) || replica.IsDisconnected(w, d.Name, source.Node, r.Node):
			return "the replica on node '" + r.Node + "' is not known to be connected and UpToDate"
		}
	}
	return ""
}

// returnBlocker returns why a node would not get its disk back with the next move.
func returnBlocker(tx *model.Tx, d *model.Definition, source *model.Resource) string {
	if len(d.Moves.Moves) < 2 || !d.Moves.Moves[1].Returns {
		return ""
	}
	return tryReturn(tx, d, source, d.Moves.Moves[1])
}

// tryReturn simulates that a replica loses its disk and gets another disk through a move.
func tryReturn(tx *model.Tx, d *model.Definition, r *model.Resource, m model.Move) string {
	trial := tx.Trial()
	replica.FinishRemoveDisk(trial, r)
	return addTarget(trial, d, m)
}

func awaitRemoval(tx *model.Tx, d *model.Definition) string {
	m := d.RunningMove()
	source, exists := tx.Resources.Get(d.Name, m.From.Node)
	switch {
	case !exists:
	case source.Deleting != nil || replica.IsRemovingDisk(source):
		return cmp.Or(replicaProblem(tx.World, source), "waiting for the old disk to be removed")
	case replica.NeedsMetadata(source):
		fail(tx, d, "another request has canceled the removal of the old disk")
		return ""
	case m.KeepsAccess || source.Diskless == model.Tiebreaker:
	case !isUsed(tx.World, source):
		replica.Delete(tx, source)
	}
	finishMove(tx, d)
	return ""
}

func finishMove(tx *model.Tx, d *model.Definition) {
	release(tx, d)
	var next *model.MovePlan
	if rest := d.Moves.Moves[1:]; len(rest) > 0 {
		next = &model.MovePlan{Operation: d.Moves.Operation, Moves: rest}
	}
	setPlan(tx, d.Name, next)
}

// release removes the marks of the running move from its target and from the snapshots.
func release(tx *model.Tx, d *model.Definition) {
	m := d.RunningMove()
	if target, ok := tx.Resources.Get(d.Name, m.To.Node); ok {
		replica.SetProp(tx, target, replica.KeyMigrateFrom, "")
	}
	for _, s := range snapshotsAt(tx.World, d.Name, m.From) {
		if part, _ := s.OnNode(m.From.Node); part.Moving && !replica.IsNodeVacating(tx.World, m.From.Node) {
			backingup.SetMoving(tx, s, m.From.Node, false)
		}
	}
}

// abandon drops a plan, and removes a new disk that is incomplete.
func abandon(tx *model.Tx, d *model.Definition) {
	release(tx, d)
	setPlan(tx, d.Name, nil)
	target, ok := tx.Resources.Get(d.Name, d.RunningMove().To.Node)
	if !ok || d.Moves.Phase != model.MoveCopying || restoresRedundancy(d.RunningMove()) {
		return
	}
	switch {
	case !replica.WillBeDiskful(tx.World, target) || replica.IsUpToDate(tx.World, target):
	case replica.OtherUpToDate(tx.World, d.Name, target.Node) == nil:
	case d.Moves.TargetIsNew && !isUsed(tx.World, target):
		replica.Delete(tx, target)
	default:
		_, _ = replica.StartRemoveDisk(tx, target, model.DRBDDiskless) // it fails only for the last disk
	}
}

func setPhase(tx *model.Tx, d *model.Definition, phase model.MovePhase) {
	setPlan(tx, d.Name, &model.MovePlan{Operation: d.Moves.Operation, Moves: d.Moves.Moves, Phase: phase})
}

func isUsed(w *model.World, r *model.Resource) bool {
	return replica.IsInUse(w, r) || snapshotting.MayBePrimary(w, r)
}

func offline(w *model.World, node string) string {
	if w.Online(node) {
		return ""
	}
	return "node '" + node + "' is offline"
}

func replicaProblem(w *model.World, r *model.Resource) string {
	if st, ok := w.ResourceStatus.Get(r.Definition, r.Node); ok && st.Problem != nil && w.Online(r.Node) {
		return "node '" + r.Node + "' reports: " + st.Problem.Message
	}
	return offline(w, r.Node)
}
