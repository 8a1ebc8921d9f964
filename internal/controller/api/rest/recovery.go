package rest

import (
	"context"
	"errors"
	"net/http"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/recovery"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const recoveryMask = v1.MaskControllerConfig | v1.MaskModify

// errConflicts discards a recovery whose findings contain conflicts.
var errConflicts = errors.New("the records conflict")

// recoverDatabase rebuilds the database from the records on the nodes. Even if it is not a dry run, the nodes first
// plan their steps for the result, which checks it against their devices and DRBD metadata.
func (s *Server) recoverDatabase(w http.ResponseWriter, r *http.Request) {
	var in v1.RecoveryRequest
	ctx, cancel, err := s.waitContext(r)
	if err == nil {
		defer cancel()
		err = decode(r, &in, true)
	}
	if err != nil {
		s.fail(w, r, err, recoveryMask)
		return
	}
	answers := s.cfg.Inventories(r.Context())
	var plan v1.Plan
	merge := func(tx *model.Tx) error {
		if plan.Messages = recovery.Merge(tx, answers, in); v1.HasError(plan.Messages) {
			return errConflicts
		}
		return nil
	}
	tx, err := s.cfg.Engine.Preview(actor(r), merge)
	if err == nil && tx.HasDurableChanges() {
		plan.Changes, plan.Nodes = planChanges(tx), s.comparePlans(r, tx.World)
		plan.Messages = slices.Concat(plan.Messages, tx.Notes(), destructiveSteps(tx.Base(), plan.Nodes))
	}
	if err == nil && !isDryRun(r) && !v1.HasError(plan.Messages) {
		var out engine.Outcome
		if out, err = s.cfg.Engine.Do(r.Context(), actor(r), merge); err == nil {
			plan.Messages = slices.Concat(plan.Messages, out.Notes, s.awaitRecovered(ctx, out))
		}
	}
	if v1.HasError(plan.Messages) && !isDryRun(r) {
		plan.Messages = withoutSuccesses(plan.Messages)
	}
	switch rcs := s.completeRCs(recoveryMask, plan.Messages); {
	case err != nil && !errors.Is(err, errConflicts):
		s.fail(w, r, err, recoveryMask)
	case isDryRun(r):
		plan.Messages = rcs
		s.write(w, http.StatusOK, plan)
	default:
		s.write(w, statusOf(http.StatusOK, rcs), rcs)
	}
}

// withoutSuccesses returns the messages of a recovery that a conflict has prevented.
func withoutSuccesses(rcs []v1.ApiCallRc) []v1.ApiCallRc {
	rcs = slices.DeleteFunc(rcs, func(rc v1.ApiCallRc) bool { return !rc.RetCode.IsError() && !rc.RetCode.IsWarning() })
	return append(rcs, v1.ApiCallRc{RetCode: v1.FailInvalidResourceState, Message: "Nothing was recovered.",
		Correction: "Resolve the conflicts above, and run the command again."})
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
func (s *Server) awaitRecovered(ctx context.Context, out engine.Outcome) (rcs []v1.ApiCallRc) {
	if out.World.ControllerStatus().SafeModeReason != "" {
		return nil
	}
	for n := range out.World.Nodes.All {
		if old, ok := out.Base.Nodes.Get(n.Name); !ok || old.RecoveredFrom == n.RecoveredFrom {
			continue
		}
		if s.cfg.Engine.Await(ctx, func(w *model.World) bool { return w.Online(n.Name) }) != nil {
			rcs = append(rcs, v1.ApiCallRc{RetCode: v1.WarnNotConnected,
				Message: "Node '" + n.Name + "' is not online yet.", Correction: "See 'explain node " + n.Name + "'."})
		}
	}
	return rcs
}
