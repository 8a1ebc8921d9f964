package effects

import (
	"context"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/gateway"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// targetRoutes returns the endpoints of all kinds of targets. Their changes go through changeTarget.
func (s *Service) targetRoutes() (out []route.Route) {
	for _, kind := range []model.TargetKind{model.TargetISCSI, model.TargetNVMe, model.TargetNFS} {
		for _, rt := range gateway.Routes(kind) {
			if write := rt.Write; write != nil {
				rt.Write = nil
				rt.Query = "resource_timeout " + rt.Query
				rt.Call = func(ctx context.Context, r *route.Request) (any, error) {
					return s.changeTarget(ctx, r, kind, write)
				}
			}
			out = append(out, rt)
		}
	}
	return out
}

// idOf returns the identifier of a target. Each kind of target sets only one of the three fields.
func idOf(t *v1.GatewayTarget) string { return t.IQN + t.NQN + t.Name }

// changeTarget has the nodes check a change, commits it, and waits until the target has reached its desired state.
func (s *Service) changeTarget(
	ctx context.Context, r *route.Request, kind model.TargetKind, write route.WriteFunc,
) (any, error) {
	id, creates := r.Param("target"), r.Route.Status == http.StatusCreated
	var wait time.Duration
	if in, ok := r.Body.(*v1.GatewayTarget); ok {
		wait = time.Duration(in.ResourceTimeout)
		if creates {
			id = idOf(in)
		}
	}
	if err := s.checkTarget(ctx, r, write, kind, id); err != nil {
		return nil, asBadRequest(err)
	}
	if r.DryRun {
		return s.Requests.Submit(ctx, r, write)
	}
	limited, cancel, err := targetWaitContext(ctx, r, wait)
	if err != nil {
		return nil, asBadRequest(err)
	}
	defer cancel()
	change, err := s.commitTarget(ctx, r, write, string(kind), id)
	if err == nil {
		err = s.awaitTarget(limited, change)
	}
	switch {
	case err != nil && creates && change.created:
		return nil, asBadRequest(s.discardTarget(ctx, r, change, err))
	case err != nil && creates:
		return nil, asBadRequest(err)
	case err != nil:
		return nil, err
	case creates:
		r.Location = "./" + string(kind) + "/" + url.PathEscape(id)
	}
	return s.responseTo(r, kind, id), nil
}

// asBadRequest gives an error the status that LINSTOR Gateway uses for it.
func asBadRequest(err error) error {
	if f, ok := apierror.As(err); ok {
		f.Status = http.StatusBadRequest
	}
	return err
}

// checkTarget has the nodes validate a change before it is committed.
func (s *Service) checkTarget(
	ctx context.Context, r *route.Request, write route.WriteFunc, kind model.TargetKind, id string,
) error {
	if r.Route.Method() == http.MethodDelete && r.Bool("force", false) {
		return nil
	}
	next, err := s.Requests.Preview(r, write)
	if err != nil {
		return nil //nolint:nilerr // the commit fails in the same way, with more detail
	}
	return s.checkOnNodes(ctx, next, kind, id)
}

// targetChange is a committed change to a target.
type targetChange struct {
	kind, id string
	// operation is empty if the target does not exist.
	operation string
	// created is set if the target did not exist before.
	created bool
}

// commitTarget commits a change together with its operation. If a node fails to apply it, both results are set.
func (s *Service) commitTarget(
	ctx context.Context, r *route.Request, write route.WriteFunc, kind, id string,
) (targetChange, error) {
	var committed atomic.Pointer[targetChange] // the engine runs the transaction in another goroutine
	result, err := s.Requests.Submit(ctx, r, func(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
		_, existed := tx.Targets.Get(kind, id)
		c := targetChange{kind: kind, id: id, created: !existed}
		rcs, err := write(tx, r)
		if t, exists := tx.Targets.Get(kind, id); exists && err == nil {
			c.operation = gateway.Start(tx, t)
		}
		committed.Store(&c)
		return rcs, err
	})
	if err != nil {
		return targetChange{}, err
	}
	return *committed.Load(), firstError(result.Messages)
}

// awaitTarget waits for the operation of a change.
func (s *Service) awaitTarget(ctx context.Context, c targetChange) (err error) {
	timeout := s.Engine.Await(ctx, func(w *model.World) bool {
		op, ok := w.Operations.Get(c.operation)
		if ok && !op.Running() {
			err = operation.ErrorOf(op)
		}
		return !ok || !op.Running()
	})
	w := s.World()
	if t, exists := w.Targets.Get(c.kind, c.id); exists && timeout != nil {
		err = gateway.StateError(w, t, "the operation timed out")
	}
	if f, ok := apierror.As(err); ok {
		return f.WithStatus(http.StatusInternalServerError)
	}
	return err
}

// discardTarget deletes a new target that has failed with cause, even if the client has disconnected. It returns
// the error for the client.
func (s *Service) discardTarget(ctx context.Context, r *route.Request, c targetChange, cause error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoTimeout)
	defer cancel()
	_, err := s.Engine.Do(ctx, r.Actor, func(tx *model.Tx) error {
		if op, ok := tx.Operations.Get(c.operation); ok && !op.Running() && op.Problem == nil {
			return cause // the target has been served since then, or another request has taken it over
		}
		if t, ok := tx.Targets.Get(c.kind, c.id); ok {
			gateway.Discard(tx, t, c.operation, cause)
		}
		return nil
	})
	if err != nil {
		return cause
	}
	correction := "Fix the cause and repeat the command; the new target was removed."
	isGone := func(w *model.World) bool {
		_, exists := w.Targets.Get(c.kind, c.id)
		return !exists
	}
	if s.Engine.Await(ctx, isGone) != nil {
		correction = "The new target is still being deleted; see 'operation list'. " +
			"Fix the cause, and repeat the command when the deletion has ended."
	}
	if f, ok := apierror.As(cause); ok {
		f.Correction = correction
	}
	return cause
}

// responseTo returns what a GET request for the changed object would, or an empty object if it no longer exists.
func (s *Service) responseTo(r *route.Request, kind model.TargetKind, id string) (body any) {
	var err error
	if volume := r.Param("volume"); volume != "" {
		body, err = gateway.ShowVolume(s.World(), kind, id, volume)
	} else {
		body, err = gateway.Show(s.World(), kind, id)
	}
	if err != nil || r.Route.Method() == http.MethodDelete {
		return struct{}{}
	}
	return body
}

// Timeouts for target operations.
const (
	defaultTargetWait = time.Minute
	undoTimeout       = time.Minute
)

func targetWaitContext(
	ctx context.Context, r *route.Request, wait time.Duration,
) (context.Context, context.CancelFunc, error) {
	if q := r.Query.Get("resource_timeout"); q != "" {
		var err error
		if wait, err = time.ParseDuration(q); err != nil {
			return nil, nil, apierror.New(v1.FailInvalidRequest, "'%s' is not a valid timeout.", q).
				Because("query parameter 'resource_timeout' must be a duration").Fix("Use a duration such as 30s.")
		}
	}
	if wait <= 0 {
		wait = defaultTargetWait
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	return ctx, cancel, nil
}

// firstError returns the first error among the entries of a response. An external file that is missing on a node
// counts as one, because the responses of the gateway API cannot carry warnings.
func firstError(rcs []v1.ApiCallRc) error {
	for _, rc := range rcs {
		if rc.RetCode.IsError() {
			f := apierror.New(rc.RetCode, "%s", rc.Message)
			f.Cause, f.Correction = rc.Cause, rc.Correction
			return f
		}
		if rc.ObjRefs["ExtFile"] != "" && rc.RetCode.IsWarning() {
			return apierror.New(v1.FailInvalidExternalFile,
				"The target was reverted, but node '%s' has not taken over the file '%s'.",
				rc.ObjRefs["Node"], rc.ObjRefs["ExtFile"]).Because("%s", rc.Cause).
				Fix("The satellite retries automatically; see 'status'. Keep the file until all nodes have it.")
		}
	}
	return nil
}
