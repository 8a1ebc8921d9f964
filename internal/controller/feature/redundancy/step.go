package redundancy

import (
	"cmp"

	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placer"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// startMove starts the first move of a queued plan.
func startMove(tx *model.Tx, s slots, c change) *replica.Blocker {
	source := diskAt(tx.World, c.d.Name, c.From)
	switch {
	case c.From.Node != "" && source == nil:
		fail(tx, c.d, "the replica was deleted, deactivated or changed in the meantime")
		return nil
	case c.From.Node == "" && diskAt(tx.World, c.d.Name, c.To) != nil:
		setPhase(tx, c.d, model.MoveCopying) // a user has added the disk
		return nil
	case c.isRepair && source != nil && isWorking(tx.World, source):
		setPlan(tx, c.d.Name, nil) // the disk was repaired while the rebuild was queued
		return nil
	}
	if b := admit(tx, s, c); b != nil {
		return b
	}
	if c.To.Node == "" {
		return removeSource(tx, c, source)
	}
	startCopy(tx, c, model.MovePlan{Operation: c.d.Moves.Operation, Moves: c.d.Moves.Moves})
	return nil
}

func isWorking(w *model.World, r *model.Resource) bool {
	return replica.IsUpToDate(w, r) && !replica.HasFailedDisk(w, r)
}

// startCopy creates the new disk of an admitted change, which is the first move of plan.
func startCopy(tx *model.Tx, c change, plan model.MovePlan) {
	previous, existed := tx.Resources.Get(c.d.Name, c.To.Node)
	_ = addTarget(tx, c) // admit has tried it
	plan.Phase, plan.TargetIsNew = model.MoveCopying, !existed || previous.Diskless == model.Tiebreaker
	setPlan(tx, c.d.Name, &plan)
}

func addTarget(tx *model.Tx, c change) error {
	pool, _ := tx.Pools.Get(c.To.Node, c.To.Pool)
	_, err := placement.AddReplacement(tx, c.d, placer.Decision{Pool: placement.Pool(tx.World, pool)}, c.From.Node)
	return err
}

// advanceMove returns why a running move is blocked, or "".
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
	case !isComplete(tx.World, target):
		if _, isRunning := replica.ResyncProgress(tx.World, d.Name, target.Node); isRunning {
			return ""
		}
		return cmp.Or(replicaProblem(tx.World, target), missingConnections(tx.World, target),
			"waiting for the resync to start")
	}
	if m.ByPolicy {
		setPlan(tx, d.Name, nil) // the source may stay in use for long, which must not delay other moves
		return ""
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
	c := change{d: d, Move: m}
	if b := admitRemoval(tx.World, c); b != nil {
		return b.Cause
	}
	return removeSource(tx, c, source).Problem()
}

// isComplete reports whether a new disk has all the data.
func isComplete(w *model.World, r *model.Resource) bool {
	hasData := len(r.Volumes) == 0 || replica.IsUpToDate(w, r)
	return hasData && replica.HasActiveDisk(r) && r.Toggle == model.ToggleNone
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

// removeSource makes the source of an admitted change diskless. That also works while it is in use.
func removeSource(tx *model.Tx, c change, source *model.Resource) *replica.Blocker {
	if moves := c.d.Moves.Moves; !c.isRepair && len(moves) > 1 && moves[1].Returns {
		if b := tryReturn(tx, c.d, source, moves[1]); b != nil {
			return b
		}
	}
	if _, err := replica.StartRemoveDisk(tx, source, model.DRBDDiskless); err != nil {
		return replica.Blocked(causeOf(err), "")
	}
	setPhase(tx, c.d, model.MoveRemoving)
	return nil
}

// tryReturn simulates that a replica loses its disk and gets another disk through a move.
func tryReturn(tx *model.Tx, d *model.Definition, r *model.Resource, m model.Move) *replica.Blocker {
	trial := tx.Trial()
	replica.FinishRemoveDisk(trial, r)
	return admitTarget(trial, change{d: d, Move: m})
}

func awaitRemoval(tx *model.Tx, d *model.Definition) string {
	m := d.RunningMove()
	source, exists := tx.Resources.Get(d.Name, m.From.Node)
	switch {
	case !exists: // already removed
	case source.Deleting != nil || replica.IsRemovingDisk(source):
		return cmp.Or(replicaProblem(tx.World, source), "waiting for the old disk to be removed")
	case replica.NeedsMetadata(source):
		fail(tx, d, "another request has canceled the removal of the old disk")
		return ""
	case m.KeepsAccess || source.Diskless == model.Tiebreaker: // stays as a diskless replica
	case !replica.MayBeInUse(tx.World, source):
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
	case !replica.WillBeDiskful(tx.World, target) || replica.IsUpToDate(tx.World, target): // nothing to undo
	case mayBeLastCopy(tx.World, target): // it is kept
	case d.Moves.TargetIsNew && !replica.MayBeInUse(tx.World, target):
		replica.Delete(tx, target)
	default:
		_, _ = replica.StartRemoveDisk(tx, target, model.DRBDDiskless) // it fails only for the last disk
	}
}

// mayBeLastCopy reports whether a new disk may have data that no other has. One that is only requested has none.
func mayBeLastCopy(w *model.World, target *model.Resource) bool {
	return !isOnlyRequested(target) && replica.OtherUpToDate(w, target.Definition, target.Node) == nil
}

func isOnlyRequested(r *model.Resource) bool {
	return r.Toggle == model.ToggleAddRequested && !r.MayHaveFormerDisk
}

func setPhase(tx *model.Tx, d *model.Definition, phase model.MovePhase) {
	setPlan(tx, d.Name, &model.MovePlan{Operation: d.Moves.Operation, Moves: d.Moves.Moves, Phase: phase})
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

// missingConnections names the peers to which a replica is not connected, or returns "".
func missingConnections(w *model.World, r *model.Resource) string {
	var peers []string
	for _, peer := range replica.Replicas(w, r.Definition) {
		if w.Online(peer.Node) && replica.IsDisconnected(w, r.Definition, r.Node, peer.Node) {
			peers = append(peers, peer.Node)
		}
	}
	if len(peers) == 0 {
		return ""
	}
	return "node '" + r.Node + "' is not connected to " + describe.NodeNames(peers)
}
