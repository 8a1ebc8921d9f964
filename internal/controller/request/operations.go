package request

import (
	"cmp"
	"context"
	"maps"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/controller/operation/runtime"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// awaitOperation waits for the operation with the given ID, which the committed change has started or
// canceled, and then calls awaitNodes for the operation's last change. It returns the messages of both.
func (s *Service) awaitOperation(
	ctx, limited context.Context, f *runtime.Follower, id string, committed *model.World,
	awaitNodes func(engine.Outcome) []v1.ApiCallRc,
) ([]v1.ApiCallRc, error) {
	accepted, _ := committed.Operations.Get(id)
	report, err := f.Wait(ctx, limited.Done())
	rcs := report.Notes
	if err == nil && !report.TimedOut && leavesWorkToNodes(report.Last, id) {
		rcs = append(rcs, awaitNodes(report.Last)...)
	}
	op, _ := s.World().Operations.Get(id)
	op = cmp.Or(op, accepted)
	switch {
	case op.Canceled && !accepted.Canceled:
		return nil, operation.ErrorOf(op)
	case err != nil && !op.Canceled: // otherwise, this request is the cancellation
		return nil, err
	case report.TimedOut || (op.Running() && v1.HasError(rcs)):
		rcs = append(rcs, v1.ApiCallRc{RetCode: v1.WarnNoEffect, Message: "The change is still in progress.",
			Correction: "It continues in the background; follow it with 'operation wait " + id + "'.",
			ObjRefs:    inProgress(map[string]string{})})
	}
	return rcs, nil
}

// leavesWorkToNodes reports whether an operation was still running after one of its steps.
func leavesWorkToNodes(step engine.Outcome, id string) bool {
	if step.World == nil {
		return false
	}
	op, ok := step.World.Operations.Get(id)
	return ok && op.Running()
}

// storeWarnings adds the warnings of the request that has started an operation to that operation.
func storeWarnings(tx *model.Tx, id string, rcs []v1.ApiCallRc) {
	warnings := slices.DeleteFunc(slices.Clone(rcs), func(rc v1.ApiCallRc) bool { return !rc.RetCode.IsWarning() })
	if len(warnings) > 0 {
		operation.Update(tx, id, func(op *model.Operation) { op.Warnings = warnings })
	}
}

// withOperationRef adds the ID of an operation to the first message of a response.
func withOperationRef(rcs []v1.ApiCallRc, id string) []v1.ApiCallRc {
	if id != "" && len(rcs) > 0 {
		refs := map[string]string{v1.RefOperation: id}
		maps.Copy(refs, rcs[0].ObjRefs)
		rcs[0].ObjRefs = refs
	}
	return rcs
}
