package status

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/all"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func operationRoutes() []route.Route {
	return []route.Route{
		route.Read("GET /v1/operations", listOperations, route.Spec{
			Access: authz.Readers, Query: "resources states offset limit",
			Summary: "List running and recent operations, newest first.",
		}),
		route.Read("GET /v1/operations/{operation}", getOperation, route.Spec{
			Access:  authz.Readers,
			Summary: "Get an operation with its progress or its result.",
		}),
		route.Command("POST /v1/operations/{operation}/cancel", cancel, route.Spec{
			Access: authz.Operators, Mask: v1.MaskModify, NoWait: true,
			Summary: "Cancel a running operation and undo its changes.",
		}),
		route.Command("POST /v1/operations/{operation}/acknowledge", acknowledge, route.Spec{
			Access: authz.Operators, Mask: v1.MaskModify, NoWait: true,
			Summary: "End the alert of a failed operation.",
		}),
	}
}

func listOperations(w *model.World, r *route.Request) ([]v1.Operation, error) {
	known := []v1.OperationState{v1.OperationRunning, v1.OperationSucceeded, v1.OperationFailed, v1.OperationCanceled}
	for _, state := range r.List("states") {
		if !slices.Contains(known, v1.OperationState(strings.ToLower(state))) {
			return nil, apierror.New(v1.FailInvalidRequest, "'%s' is not a state of operations.", state).
				Because("query parameter 'states' has an unknown value").
				Fix("Use running, succeeded, failed or canceled.").WithStatus(400)
		}
	}
	resources, states := route.NameFilter(r, "resources"), route.NameFilter(r, "states")
	return route.Page(r, slices.DeleteFunc(Operations(w, r.Progress()), func(op v1.Operation) bool {
		return !states.Has(string(op.State)) || !slices.ContainsFunc(op.Resources, resources.Has)
	})), nil
}

func getOperation(w *model.World, r *route.Request) (v1.Operation, error) {
	op, err := findOperation(w, r.Param("operation"))
	if err != nil {
		return v1.Operation{}, err
	}
	return Operation(w, op, r.Progress()), nil
}

// findOperation returns the only operation whose ID starts with prefix.
func findOperation(w *model.World, prefix string) (*model.Operation, error) {
	var found *model.Operation
	for op := range w.Operations.All {
		if !strings.HasPrefix(model.Key(op.ID), model.Key(prefix)) {
			continue
		}
		if found != nil {
			return nil, apierror.New(v1.FailInvalidRequest, "The operation ID '%s' is ambiguous.", prefix).
				Because("both %s and %s start with it", found.ID, op.ID).Fix("Specify more of the ID.").WithStatus(400)
		}
		found = op
	}
	if found == nil {
		return nil, apierror.New(v1.FailInvalidRequest, "Operation '%s' not found.", prefix).
			Because("the ID is wrong, or the record of the finished operation has expired").
			Fix("See 'operation list'.").WithStatus(404)
	}
	return found, nil
}

func cancel(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	op, err := findOperation(tx.World, r.Param("operation"))
	if err != nil {
		return nil, err
	}
	kind, known := all.Kind(op.Kind)
	switch {
	case op.Canceled:
		return reply(v1.MaskInfo, op, "was already canceled"), nil
	case !op.Running():
		return nil, apierror.New(v1.FailInvalidRequest, "Cannot cancel the %s of %s.", op.Kind, op.Subject).
			Because("it has already %s", op.State()).Fix("See 'operation show %s'.", op.ID)
	case !known:
		return nil, operation.TooLateError(op, "this version does not support its kind")
	}
	return reply(v1.Modified, op, "is canceled; its unfinished changes are being undone"), kind.RequestCancel(tx, op)
}

func acknowledge(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	op, err := findOperation(tx.World, r.Param("operation"))
	switch {
	case err != nil:
		return nil, err
	case op.State() != v1.OperationFailed:
		return nil, apierror.New(v1.FailInvalidRequest, "Cannot acknowledge the %s of %s.", op.Kind, op.Subject).
			Because("its state is %s, not failed", op.State()).Fix("See 'operation list --states failed'.")
	case op.NoAlert:
		rcs := reply(v1.WarnNoEffect, op, "has no alert to acknowledge")
		rcs[0].Correction = "If 'status' shows an alert about this failure, follow its correction."
		return rcs, nil
	}
	operation.Acknowledge(tx, op)
	return reply(v1.Modified, op, "is no longer an alert"), nil
}

func reply(code v1.Code, op *model.Operation, predicate string) []v1.ApiCallRc {
	return []v1.ApiCallRc{{RetCode: code, Message: "The " + op.Kind + " of " + op.Subject + " " + predicate + ".",
		ObjRefs: map[string]string{v1.RefOperation: op.ID}}}
}
