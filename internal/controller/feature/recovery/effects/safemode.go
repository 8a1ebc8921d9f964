package effects

import (
	"context"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/recovery"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// compare returns the steps that each node would perform to reach the desired state. In safe mode, that is the state
// after a confirmation.
func (s *Service) compare(ctx context.Context, r *route.Request) (v1.Comparison, error) {
	w := s.World()
	out := v1.Comparison{SafeMode: w.ControllerStatus().SafeModeReason}
	if out.SafeMode != "" {
		answers := s.Inventories(ctx)
		plan, err := s.planRecovery(ctx, r, confirmation(answers), answers)
		if err != nil {
			return v1.Comparison{}, err
		}
		out.Nodes = plan.Nodes
		for _, rc := range plan.Messages {
			if rc.RetCode == v1.Created || rc.RetCode.IsError() || rc.RetCode.IsWarning() {
				out.Missing = append(out.Missing, rc.Message)
			}
		}
	}
	if out.Nodes == nil {
		out.Nodes = s.Compare(ctx, w)
	}
	return out, nil
}

func confirmation(answers []recovery.Answer) mergeFunc {
	return func(tx *model.Tx) []v1.ApiCallRc {
		if tx.ControllerStatus().SafeModeReason == "" {
			return nil // another request has confirmed in the meantime
		}
		return recovery.Confirm(tx, answers)
	}
}

// checkAllReachable returns an error if any node cannot report its records or its planned steps.
func checkAllReachable(answers []recovery.Answer, plans []v1.NodePlan) error {
	var unreachableNodes, causes []string
	for _, a := range answers {
		i := slices.IndexFunc(plans, func(p v1.NodePlan) bool { return p.Node == a.Node && !p.Reachable })
		switch {
		case a.Err != nil:
			causes = append(causes, a.Node+": "+a.Err.Error())
		case i >= 0:
			causes = append(causes, a.Node+": "+plans[i].Reason)
		default:
			continue
		}
		unreachableNodes = append(unreachableNodes, a.Node)
	}
	if len(unreachableNodes) == 0 {
		return nil
	}
	return apierror.New(v1.FailNotConnected, "The controller remains in safe mode.").
		Because("the satellites of %s cannot be reached, so it is unknown what would change on those nodes",
			strings.Join(unreachableNodes, ", ")).Detail("%s", strings.Join(causes, "\n")).
		Fix("Start the satellites and compare again, or confirm without them by using '--ignore-unreachable'.")
}

// leaveSafeMode recovers the nodes' records, and resumes sending instructions. It fails if a node cannot
// report its planned steps, unless the ignore_unreachable parameter is set.
func (s *Service) leaveSafeMode(ctx context.Context, r *route.Request, _ *route.NoBody) (v1.Plan, error) {
	if s.World().ControllerStatus().SafeModeReason == "" {
		return route.Reply(apicall.Info(v1.WarnNoEffect, "The controller is not in safe mode; nothing was changed.")),
			nil
	}
	answers := s.Inventories(ctx)
	plan, err := s.planRecovery(ctx, r, confirmation(answers), answers)
	if err == nil && r.Query.Get("ignore_unreachable") != "true" {
		err = checkAllReachable(answers, plan.Nodes)
	}
	if err == nil && !r.DryRun && !v1.HasError(plan.Messages) {
		plan.Messages, err = s.commitRecovery(ctx, r, confirmation(answers))
	}
	switch {
	case err != nil || v1.HasError(plan.Messages):
		plan.Messages = append(withoutSuccesses(plan.Messages), v1.ApiCallRc{RetCode: v1.FailInvalidResourceState,
			Message:    "The controller remains in safe mode.",
			Correction: "Resolve the conflicts above with 'holdfast recover --confirm', and confirm again."})
	case r.DryRun:
		plan.Messages = append(plan.Messages, apicall.Info(v1.Modified, "The controller would leave safe mode."))
	default:
		err = s.Engine.LeaveSafeMode(ctx, r.Actor)
		plan.Messages = append(plan.Messages, apicall.Info(v1.Modified,
			"The controller has left safe mode and is applying the desired state in its database to the nodes."))
	}
	return plan, err
}
