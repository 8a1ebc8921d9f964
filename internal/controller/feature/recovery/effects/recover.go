package effects

import (
	"context"
	"errors"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/dryrun"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/recovery"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// recoverDatabase rebuilds the database from the records on the nodes. Even if it is not a dry run, the nodes first
// plan their steps for the result, which checks it against their devices and DRBD metadata.
func (s *Service) recoverDatabase(ctx context.Context, r *route.Request, in *v1.RecoveryRequest) (v1.Plan, error) {
	answers := s.Inventories(ctx)
	// In safe mode, the result does not reach the nodes before it is confirmed.
	affected := answers
	isSafeMode := s.World().ControllerStatus().SafeModeReason != ""
	if isSafeMode {
		affected = nil
	}
	merge := func(tx *model.Tx) []v1.ApiCallRc { return recovery.Merge(tx, answers, *in) }
	plan, err := s.planRecovery(ctx, r, merge, affected)
	if err == nil && !r.DryRun && !v1.HasError(plan.Messages) {
		plan.Messages, err = s.commitRecovery(ctx, r, merge)
	}
	if v1.HasError(plan.Messages) && !r.DryRun {
		plan.Messages = append(withoutSuccesses(plan.Messages), v1.ApiCallRc{RetCode: v1.FailInvalidResourceState,
			Message: "Nothing was recovered.", Correction: "Resolve the conflicts above, and run the command again."})
	}
	if isSafeMode && !r.DryRun && !v1.HasError(plan.Messages) {
		plan.Messages = append(plan.Messages, v1.ApiCallRc{RetCode: v1.WarnNotConnected,
			Message:    "The controller is still in safe mode, and does not manage the nodes.",
			Correction: "Review the result with 'holdfast controller compare', then repeat that with --confirm."})
	}
	return plan, err
}

// errConflicts discards a recovery whose findings contain conflicts.
var errConflicts = errors.New("the records conflict")

// mergeFunc merges the nodes' records into the database, and returns its findings.
type mergeFunc func(*model.Tx) []v1.ApiCallRc

// change returns the function for the engine. It stores the findings, and fails if they contain a conflict.
func (merge mergeFunc) change(findings *[]v1.ApiCallRc) func(*model.Tx) error {
	return func(tx *model.Tx) error {
		*findings = merge(tx)
		if v1.HasError(*findings) {
			return errConflicts
		}
		return nil
	}
}

// planRecovery previews a merge. Its messages contain an error if the records conflict, or if the result would destroy
// data or interrupt a resource that is in use on the affected nodes.
func (s *Service) planRecovery(
	ctx context.Context, r *route.Request, merge mergeFunc, affected []recovery.Answer,
) (plan v1.Plan, err error) {
	before := s.World()
	tx, err := s.Engine.Preview(r.Actor, merge.change(&plan.Messages))
	if errors.Is(err, errConflicts) {
		return plan, nil
	}
	if err == nil && tx.HasDurableChanges() {
		plan.Changes, plan.Nodes = dryrun.Changes(tx), s.Compare(ctx, tx.World)
		plan.Messages = slices.Concat(plan.Messages, tx.Notes(), destructiveSteps(before, plan.Nodes),
			recovery.Disruptions(before, tx.World, affected))
	}
	return plan, err
}

// commitRecovery stores a merge, and waits for the nodes that it releases.
func (s *Service) commitRecovery(ctx context.Context, r *route.Request, merge mergeFunc) ([]v1.ApiCallRc, error) {
	var findings []v1.ApiCallRc
	out, err := s.Engine.Do(ctx, r.Actor, merge.change(&findings))
	switch {
	case errors.Is(err, errConflicts):
		return findings, nil
	case err != nil:
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, r.Wait)
	defer cancel()
	return slices.Concat(findings, out.Notes, s.awaitRecovered(ctx, out)), nil
}

// withoutSuccesses returns the messages of a recovery that a conflict has prevented.
func withoutSuccesses(rcs []v1.ApiCallRc) []v1.ApiCallRc {
	return slices.DeleteFunc(rcs, func(rc v1.ApiCallRc) bool {
		return !rc.RetCode.IsError() && !rc.RetCode.IsWarning()
	})
}

// destructiveSteps returns a conflict for each step that would destroy data of a recovered resource.
func destructiveSteps(base *model.World, plans []v1.NodePlan) (out []v1.ApiCallRc) {
	for _, p := range plans {
		for _, step := range p.Steps {
			if _, existed := base.Definitions.Get(step.Resource); step.Destructive && !existed {
				out = append(out, v1.ApiCallRc{RetCode: v1.FailInvalidResourceState,
					Message:    "Node '" + p.Node + "' would destroy data of resource '" + step.Resource + "'.",
					Cause:      step.Reason,
					Correction: "Leave out the resource with '--skip-resources', or the node with '--skip-nodes'."})
			}
		}
	}
	return out
}

// awaitRecovered waits until the nodes that a recovery has released are online.
func (s *Service) awaitRecovered(ctx context.Context, out engine.Outcome) (rcs []v1.ApiCallRc) {
	if out.World.ControllerStatus().SafeModeReason != "" {
		return nil
	}
	for n := range out.World.Nodes.All {
		old, ok := out.Base.Nodes.Get(n.Name)
		if !ok || (old.RecoveredFrom == n.RecoveredFrom && old.AwaitsRecovery == n.AwaitsRecovery) {
			continue
		}
		if s.Engine.Await(ctx, func(w *model.World) bool { return w.Online(n.Name) }) != nil {
			rcs = append(rcs, v1.ApiCallRc{RetCode: v1.WarnNotConnected,
				Message: "Node '" + n.Name + "' is not online yet.", Correction: "See 'explain node " + n.Name + "'."})
		}
	}
	return rcs
}
