package rest

import (
	"context"
	"maps"
	"net/http"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/operations"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow"
)

// awaitOperation waits for the operation with the given ID, which the committed change has started or
// canceled. It returns the operation's messages and its last change, for which the caller may wait in turn.
func (s *Server) awaitOperation(
	ctx context.Context, r *http.Request, f *operations.Follower, id string, committed engine.Outcome,
) ([]v1.ApiCallRc, engine.Outcome, error) {
	report, err := f.Wait(r.Context(), ctx.Done())
	accepted, _ := committed.World.Operations.Get(id)
	if op, ok := s.cfg.Engine.World().Operations.Get(id); ok && op.Canceled {
		err = workflow.ErrorOf(op)
		if accepted.Canceled {
			err = nil // this request is the cancellation
		}
	}
	if report.TimedOut {
		return append(report.Notes, v1.ApiCallRc{RetCode: v1.WarnNoEffect, Message: "The change is still in progress.",
			Correction: "It continues in the background; follow it with 'operation wait " + id + "'.",
		}), engine.Outcome{}, err
	}
	if op, ok := s.cfg.Engine.World().Operations.Get(id); ok && op.State() == v1.OperationSucceeded {
		return report.Notes, engine.Outcome{}, nil
	}
	return report.Notes, report.Last, err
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
