package rest

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/gateway"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// gatewayPath is the path prefix of LINSTOR Gateway's API.
const gatewayPath = "/api/v2"

// registerGatewayRoutes registers the LINSTOR Gateway API, which has its own response and error formats.
func (s *Server) registerGatewayRoutes() {
	for _, rt := range s.cfg.TargetRoutes {
		if rt.Success == 0 {
			rt.Success = http.StatusOK
		}
		s.handle(rt.Method+" "+gatewayPath+rt.Path, func(w http.ResponseWriter, r *http.Request) {
			if rt.Read != nil {
				s.showTargets(w, r, rt)
				return
			}
			s.changeTarget(w, r, rt)
		})
	}
	s.handle("GET "+gatewayPath+"/health", func(w http.ResponseWriter, r *http.Request) {
		s.write(w, http.StatusOK, s.gatewayHealth(r.Context()))
	})
	s.handle("GET "+gatewayPath+"/events", func(w http.ResponseWriter, r *http.Request) {
		s.serveEvents(w, r, s.streams.targets, initialTargetEvents)
	})
	s.handle("GET "+gatewayPath+"/status", func(w http.ResponseWriter, _ *http.Request) {
		s.write(w, http.StatusOK, map[string]string{"status": "ok"})
	})
}

func (s *Server) showTargets(w http.ResponseWriter, r *http.Request, rt route.Route) {
	body, err := rt.Read(s.cfg.Engine.World(), newRequest(r, rt.Path))
	if err != nil {
		s.failTarget(w, r, err, 0)
		return
	}
	kind := kindOf(rt)
	switch b := body.(type) {
	case []v1.GatewayTarget:
		for i := range b {
			s.addTargetProblems(kind, &b[i])
		}
	case v1.GatewayTarget:
		s.addTargetProblems(kind, &b)
	}
	s.write(w, rt.Success, body)
}

// addTargetProblems adds the problems that nodes report for a target. The status is a pointer that is shared
// with the response body, so target may be a shallow copy.
func (s *Server) addTargetProblems(kind model.TargetKind, target *v1.GatewayTarget) {
	w := s.cfg.Engine.World()
	if t, ok := w.Targets.Get(string(kind), idOf(target)); ok {
		target.Status.Problems = gateway.Problems(w, t)
	}
}

// idOf returns the identifier of a target. Each kind of target sets only one of the three fields.
func idOf(t *v1.GatewayTarget) string { return t.IQN + t.NQN + t.Name }

func kindOf(rt route.Route) model.TargetKind {
	kind, _, _ := strings.Cut(strings.TrimPrefix(rt.Path, "/"), "/")
	return model.TargetKind(kind)
}

// changeTarget commits a change and waits until the target has reached its desired state. A new target that
// cannot be served is deleted again.
func (s *Server) changeTarget(w http.ResponseWriter, r *http.Request, rt route.Route) {
	req := newRequest(r, rt.Path)
	id := req.Param("target")
	var creates bool
	var wait time.Duration
	if rt.Body != nil {
		req.Body = rt.Body()
		if err := decode(r, req.Body, false); err != nil {
			s.failTarget(w, r, err, http.StatusBadRequest)
			return
		}
		if in, ok := req.Body.(*v1.GatewayTarget); ok {
			wait = time.Duration(in.ResourceTimeout)
			if creates = rt.Success == http.StatusCreated; creates {
				id = idOf(in)
			}
		}
	}
	if err := s.checkTarget(r, rt, *req, id); err != nil {
		s.failTarget(w, r, err, http.StatusBadRequest)
		return
	}
	if isDryRun(r) {
		s.preview(w, r, rt, req)
		return
	}
	ctx, cancel, err := targetWaitContext(r, wait)
	if err != nil {
		s.failTarget(w, r, err, http.StatusBadRequest)
		return
	}
	defer cancel()
	status := 0
	if creates {
		status = http.StatusBadRequest
	}
	change, err := s.commitTarget(r, rt, req, id)
	if err != nil {
		s.failTarget(w, r, err, status)
		return
	}
	if err = firstError(change.rcs); err == nil {
		err = s.awaitTarget(ctx, change)
	}
	if err != nil {
		if creates && change.created {
			err = s.discardTarget(r, change, err)
		}
		s.failTarget(w, r, err, status)
		return
	}
	s.respondTarget(w, rt, req, id)
}

// targetChange is a committed change to a target.
type targetChange struct {
	kind, id string
	// operation is empty if the target does not exist.
	operation string
	// created is set if the target did not exist before.
	created bool
	rcs     []v1.ApiCallRc
}

// commitTarget commits a change together with its operation.
func (s *Server) commitTarget(r *http.Request, rt route.Route, req *route.Request, id string) (targetChange, error) {
	var committed atomic.Pointer[targetChange] // the engine runs the transaction in another goroutine
	write, kind := rt.Write, string(kindOf(rt))
	rt.Write = func(tx *model.Tx, req *route.Request) ([]v1.ApiCallRc, error) {
		_, existed := tx.Targets.Get(kind, id)
		c := targetChange{kind: kind, id: id, created: !existed}
		rcs, err := write(tx, req)
		if t, exists := tx.Targets.Get(kind, id); exists && err == nil {
			c.operation = gateway.Start(tx, t)
		}
		committed.Store(&c)
		return rcs, err
	}
	rcs, err := s.commit(r, rt, req)
	if err != nil {
		return targetChange{}, err
	}
	c := *committed.Load()
	c.rcs = rcs
	return c, nil
}

// awaitTarget waits for the operation of a change.
func (s *Server) awaitTarget(ctx context.Context, c targetChange) (err error) {
	timeout := s.cfg.Engine.Await(ctx, func(w *model.World) bool {
		op, ok := w.Operations.Get(c.operation)
		if ok && !op.Running() {
			err = operation.ErrorOf(op)
		}
		return !ok || !op.Running()
	})
	w := s.cfg.Engine.World()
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
func (s *Server) discardTarget(r *http.Request, c targetChange, cause error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), undoTimeout)
	defer cancel()
	_, err := s.cfg.Engine.Do(ctx, actor(r), func(tx *model.Tx) error {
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
	if s.cfg.Engine.Await(ctx, func(w *model.World) bool { return !exists(w.Targets.Get(c.kind, c.id)) }) != nil {
		correction = "The new target is still being deleted; see 'operation list'. " +
			"Fix the cause, and repeat the command when the deletion has ended."
	}
	if f, ok := apierror.As(cause); ok {
		f.Correction = correction
	}
	return cause
}

// checkTarget has the nodes validate a change before it is committed.
func (s *Server) checkTarget(r *http.Request, rt route.Route, req route.Request, id string) error {
	if rt.Method == http.MethodDelete && req.Bool("force", false) {
		return nil
	}
	tx, err := s.cfg.Engine.Preview(actor(r), func(tx *model.Tx) error {
		if _, err := rt.Write(tx, &req); err != nil {
			return err
		}
		return authorizeChange(r, tx)
	})
	if err != nil {
		return nil //nolint:nilerr // the commit fails in the same way, with more detail
	}
	return s.checkOnNodes(r.Context(), tx.World, kindOf(rt), id)
}

// respondTarget writes the target, or an empty object if the target no longer exists.
func (s *Server) respondTarget(w http.ResponseWriter, rt route.Route, req *route.Request, id string) {
	if rt.Success == http.StatusCreated {
		w.Header().Set("Location", "./"+string(kindOf(rt))+"/"+url.PathEscape(id))
	}
	req.Path["target"] = id
	for _, get := range s.cfg.TargetRoutes {
		// The response to a change is the same as that of a GET request for the object.
		path := rt.Path
		if rt.Method == http.MethodPost {
			path = "/" + string(kindOf(rt)) + "/{target}"
		}
		if get.Read == nil || get.Path != path || rt.Method == http.MethodDelete {
			continue
		}
		if body, err := get.Read(s.cfg.Engine.World(), req); err == nil {
			if target, ok := body.(v1.GatewayTarget); ok {
				s.addTargetProblems(kindOf(rt), &target)
			}
			s.write(w, rt.Success, body)
			return
		}
	}
	s.write(w, rt.Success, struct{}{})
}

// Timeouts for target operations.
const (
	defaultTargetWait = time.Minute
	undoTimeout       = time.Minute
)

func targetWaitContext(r *http.Request, wait time.Duration) (context.Context, context.CancelFunc, error) {
	if q := r.URL.Query().Get("resource_timeout"); q != "" {
		var err error
		if wait, err = time.ParseDuration(q); err != nil {
			return nil, nil, apierror.New(v1.FailInvalidRequest, "'%s' is not a valid timeout.", q).
				Because("query parameter 'resource_timeout' must be a duration").Fix("Use a duration such as 30s.")
		}
	}
	if wait <= 0 {
		wait = defaultTargetWait
	}
	ctx, cancel := context.WithTimeout(r.Context(), wait)
	return ctx, cancel, nil
}

// firstError returns the first error among the entries of a response.
func firstError(rcs []v1.ApiCallRc) error {
	for _, rc := range rcs {
		if rc.RetCode.IsError() {
			f := apierror.New(rc.RetCode, "%s", rc.Message)
			f.Cause, f.Correction = rc.Cause, rc.Correction
			return f
		}
	}
	return nil
}

// failTarget writes an error in LINSTOR Gateway's format. If status is 0, it is derived from the error.
func (s *Server) failTarget(w http.ResponseWriter, r *http.Request, err error, status int) {
	err = withRevocationCause(r, err)
	rc := s.errorRC(r, err, 0)
	if status == 0 {
		status = http.StatusInternalServerError
		if f, ok := apierror.As(err); ok {
			status = f.HTTPStatus()
		}
	}
	message := rc.Message
	for _, more := range []string{rc.Cause, rc.Correction} {
		if more != "" {
			message = strings.TrimSuffix(message, ".") + ". " + strings.ToUpper(more[:1]) +
				strings.TrimSuffix(more[1:], ".") + "."
		}
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	// A write error means that the client has disconnected.
	_ = json.NewEncoder(w).Encode(v1.GatewayError{Code: http.StatusText(status), Message: message})
}
