package redundancy

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Kinds of operations.
const (
	kindRebuild     = "rebuild"
	kindEviction    = "eviction"
	kindEvacuation  = "evacuation"
	kindAdjustment  = "adjustment"
	kindAutoDiskful = "auto-diskful"
	kindDrain       = "drain"
	kindMove        = "move"
	kindRebalance   = "rebalance"
)

// kindsByPriority returns the names of the kinds, most urgent first.
func kindsByPriority() []string {
	return []string{kindRebuild, kindEviction, kindEvacuation, kindAdjustment, kindDrain, kindMove, kindAutoDiskful,
		kindRebalance}
}

func priority(kind string) int { return slices.Index(kindsByPriority(), kind) }

func isRepair(kind string) bool { return kind == kindRebuild || kind == kindEviction }

func kinds() (out []operation.Kind) {
	for _, name := range kindsByPriority() {
		out = append(out, operation.Kind{Name: name, Phase: phase, Progress: progress, Cancel: cancel,
			Undo: func(*model.Tx, *model.Operation) {},
			// Schedule takes the steps, because the operations compete for the same limits.
			Step: func(*model.Tx, *model.Operation, *operation.EffectResult) (time.Duration, error) { return 0, nil }})
	}
	return out
}

// IsActive reports whether Schedule has anything to do.
func IsActive(w *model.World) bool { return len(runningOperations(w)) > 0 }

func runningOperations(w *model.World) (out []*model.Operation) {
	for op := range w.Operations.All {
		if op.Running() && slices.Contains(kindsByPriority(), op.Kind) {
			out = append(out, op)
		}
	}
	return out
}

// movingOperations omits the operations that are only waiting, which may last indefinitely.
func movingOperations(w *model.World) []*model.Operation {
	return slices.DeleteFunc(runningOperations(w), func(op *model.Operation) bool { return planned(w, op.ID) == nil })
}

// planned returns the resources that have a plan of an operation, or of any operation if the ID is empty.
func planned(w *model.World, operation string) (out []*model.Definition) {
	for d := range w.Definitions.All {
		if d.Moves != nil && cmp.Or(operation, d.Moves.Operation) == d.Moves.Operation {
			out = append(out, d)
		}
	}
	return out
}

func describeMove(resource string, m model.Move) string {
	switch {
	case m.From.Node == "":
		return fmt.Sprintf("create a disk of '%s' in %s", resource, m.To)
	case m.To.Node == "":
		return fmt.Sprintf("remove the disk of '%s' in %s", resource, m.From)
	}
	return fmt.Sprintf("move '%s' from %s to %s", resource, m.From, m.To)
}

func activity(plan *model.MovePlan) string {
	return cmp.Or(plan.Blocked, map[model.MovePhase]string{
		model.MoveQueued:    "waiting for other moves, resyncs or a scrub",
		model.MoveCopying:   "syncing the new disk",
		model.MoveSnapshots: "transferring snapshots",
		model.MoveRemoving:  "removing the old disk",
	}[plan.Phase])
}

func planWait(d *model.Definition) operation.Wait {
	return operation.Wait{Object: "operation " + d.Moves.Operation, Desired: "finished", Observed: "running",
		Missing: "to " + describeMove(d.Name, d.Moves.Moves[0]), Reason: activity(d.Moves)}
}

func phase(w *model.World, op *model.Operation) string {
	all := planned(w, op.ID)
	if len(all) == 0 {
		return idlePhase(w, op)
	}
	d := all[max(0, slices.IndexFunc(all, func(d *model.Definition) bool {
		return d.Moves.Phase != model.MoveQueued || d.Moves.Blocked != ""
	}))]
	return describeMove(d.Name, d.Moves.Moves[0]) + ": " + activity(d.Moves)
}

func progress(w *model.World, op *model.Operation) *v1.BackupProgress {
	total := max(1, op.Params.Moves.Count)
	done := 100 * (total - len(unplanned(w, op)))
	for _, d := range planned(w, op.ID) {
		done -= 100 * len(d.Moves.Moves)
		percent, _ := replica.ResyncProgress(w, d.Name, d.RunningMove().To.Node)
		if d.Moves.Phase == model.MoveSnapshots || d.Moves.Phase == model.MoveRemoving {
			percent = 99
		}
		done += percent
	}
	return &v1.BackupProgress{Kind: op.Kind, Percent: max(0, done) / total}
}

// cancel abandons the moves that can be undone. A disk that is being removed is still removed, and a node that
// has lost its disk temporarily gets it back, unless that is stalled.
func cancel(tx *model.Tx, op *model.Operation) error {
	if vacatesNode(op.Kind) {
		return operation.TooLateError(op, "it continues as long as the node is out of service").
			Fix("Run 'node restore %s'.", op.Subject)
	}
	for _, d := range planned(tx.World, op.ID) {
		plan, keep := *d.Moves, 0
		if plan.Phase == model.MoveRemoving {
			keep++
		}
		if keep < len(plan.Moves) && plan.Moves[keep].Returns {
			keep++
		}
		if keep == 0 || plan.Stalled {
			abandon(tx, d)
			continue
		}
		plan.Moves = plan.Moves[:keep]
		setPlan(tx, d.Name, &plan)
	}
	endFinished(tx)
	return nil
}

// restoresRedundancy reports whether a move replaces a disk that was removed without a temporary replica.
func restoresRedundancy(m model.Move) bool { return m.Returns && m.From.Node == "" }

// fail abandons the plan of a resource. The operation continues with its other resources, and fails at the end.
func fail(tx *model.Tx, d *model.Definition, cause string) {
	if d.RunningMove().ByPolicy {
		dropPolicyMove(tx, d)
		return
	}
	abandon(tx, d)
	problem := incompleteError("cannot " + describeMove(d.Name, d.Moves.Moves[0]) + ": " + cause)
	operation.Update(tx, d.Moves.Operation, func(op *model.Operation) {
		op.Problem = cmp.Or(op.Problem, operation.ProblemOf(problem))
	})
}

// dropPolicyMove ends a move without an alert, because its policy asks again or reports why it cannot. A failed new
// disk stays, so that its location is not chosen over and over.
func dropPolicyMove(tx *model.Tx, d *model.Definition) {
	release(tx, d)
	setPlan(tx, d.Name, nil)
	operation.Update(tx, d.Moves.Operation, func(op *model.Operation) {
		op.Canceled = op.Canceled || !vacatesNode(op.Kind)
	})
}

func incompleteError(cause string) *apierror.Error {
	return apierror.New(v1.FailUnknownError, "Not all data has reached its destination.").Because("%s", cause).
		Fix("Fix the cause and repeat the command; it continues with the remaining replicas.")
}

// endFinished ends the operations that have no plans left.
func endFinished(tx *model.Tx) {
	hasPlans := map[string]bool{}
	for _, d := range planned(tx.World, "") {
		hasPlans[d.Moves.Operation] = true
	}
	for _, op := range runningOperations(tx.World) {
		if hasPlans[op.ID] || len(unplanned(tx.World, op)) > 0 {
			continue
		}
		switch {
		case op.Kind == kindMove && isDeleted(tx.World, op.Subject):
			operation.Update(tx, op.ID, func(op *model.Operation) { op.Canceled = true })
			operation.End(tx, op.ID, nil)
		case op.Kind == kindDrain && op.Problem == nil && !op.Canceled:
			operation.End(tx, op.ID, checkEmpty(tx.World, op.Params.Moves.Drained))
		default:
			operation.End(tx, op.ID, nil)
		}
	}
}

func isDeleted(w *model.World, resource string) bool {
	d, ok := w.Definitions.Get(resource)
	return !ok || d.Deleting != nil
}

func numberOr(text string, fallback int) int {
	if n, err := strconv.Atoi(text); err == nil {
		return n
	}
	return fallback
}

// causeOf returns an error as one clause.
func causeOf(err error) string {
	if f, ok := apierror.As(err); ok {
		return cmp.Or(f.Cause, f.Message)
	}
	return err.Error()
}
