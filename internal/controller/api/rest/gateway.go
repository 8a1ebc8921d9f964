package rest

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// gatewayPath is where LINSTOR Gateway's API is.
const gatewayPath = "/api/v2"

// Targets is what the adapter needs of the gateway.
type Targets interface {
	// Settle waits until a target is as it shall be; the error says what is in the way.
	Settle(ctx context.Context, kind model.TargetKind, id string) error
	// Check asks the nodes whether a change of a target can work; next is the state with the change.
	Check(ctx context.Context, next *model.World, kind model.TargetKind, id string) error
	// Health tells which nodes could serve which kinds of targets.
	Health(ctx context.Context) []v1.GatewayHealth
	// GiveUp deletes a target that has come to nothing.
	GiveUp(ctx context.Context, kind model.TargetKind, id string) error
	// Problems says by node why it does not serve a target.
	Problems(t *model.Target) map[string]string
}

// gateway serves the API of LINSTOR Gateway, which has answers and errors of its own.
func (s *Server) gateway() {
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
		s.write(w, http.StatusOK, s.cfg.Targets.Health(r.Context()))
	})
	s.handle("GET "+gatewayPath+"/events", func(w http.ResponseWriter, r *http.Request) {
		s.stream(w, r, s.streams.targets, allTargets)
	})
	s.handle("GET "+gatewayPath+"/status", func(w http.ResponseWriter, _ *http.Request) {
		s.write(w, http.StatusOK, map[string]string{"status": "ok"})
	})
}

func (s *Server) showTargets(w http.ResponseWriter, r *http.Request, rt routes.Route) {
	body, err := rt.Read(s.cfg.Engine.World(), request(r, rt.Path))
	if err != nil {
		s.failTarget(w, r, err, 0)
		return
	}
	kind := kindOf(rt)
	switch b := body.(type) {
	case []v1.GatewayTarget:
		for i := range b {
			s.explainTarget(kind, &b[i])
		}
	case v1.GatewayTarget:
		s.explainTarget(kind, &b)
	}
	s.write(w, rt.Success, body)
}

// explainTarget adds what nodes say about a target; the status is shared with the body.
func (s *Server) explainTarget(kind model.TargetKind, shown *v1.GatewayTarget) {
	if t, ok := s.cfg.Engine.World().Targets.Get(string(kind), idOf(shown)); ok {
		shown.Status.Problems = s.cfg.Targets.Problems(t)
	}
}

func idOf(t *v1.GatewayTarget) string { return t.IQN + t.NQN + t.Name }

func kindOf(rt routes.Route) model.TargetKind {
	kind, _, _ := strings.Cut(strings.TrimPrefix(rt.Path, "/"), "/")
	return model.TargetKind(kind)
}

// changeTarget makes a change and waits until the target is as it shall be. A target that
// cannot be served after it was made is taken back.
func (s *Server) changeTarget(w http.ResponseWriter, r *http.Request, rt routes.Route) {
	req := request(r, rt.Path)
	creates, id, wait := false, req.Param("target"), time.Duration(0)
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
	if dryRun(r) {
		s.preview(w, r, rt, req)
		return
	}
	ctx, cancel, err := targetPatience(r, wait)
	if err != nil {
		s.failTarget(w, r, err, http.StatusBadRequest)
		return
	}
	defer cancel()
	status := 0
	if creates {
		status = http.StatusBadRequest
	}
	rcs, made, err := s.commitTarget(r, rt, req, id)
	if err != nil {
		s.failTarget(w, r, err, status)
		return
	}
	if err = refusal(rcs); err == nil {
		err = s.cfg.Targets.Settle(ctx, kindOf(rt), id)
	}
	if err != nil {
		if creates && made {
			// The caller may have gone; what has come to nothing is taken back all the same.
			undo, end := context.WithTimeout(context.WithoutCancel(r.Context()), undoLimit)
			defer end()
			if gone := s.cfg.Targets.GiveUp(undo, kindOf(rt), id); gone == nil {
				_ = s.cfg.Targets.Settle(undo, kindOf(rt), id) // it goes on by itself
			}
			if f, ok := apierror.As(err); ok {
				f.Correction = "Mend the cause and repeat the command; the new target was taken back."
			}
		}
		s.failTarget(w, r, err, status)
		return
	}
	s.answerTarget(w, rt, req, id)
}

// commitTarget stores a change, and tells whether the target was missing until this very change.
func (s *Server) commitTarget(r *http.Request, rt routes.Route, req *routes.Request, id string) (rcs []v1.ApiCallRc, made bool, err error) {
	var missing atomic.Bool
	write, kind := rt.Write, string(kindOf(rt))
	rt.Write = func(tx *model.Tx, req *routes.Request) ([]v1.ApiCallRc, error) {
		_, exists := tx.Targets.Get(kind, id)
		missing.Store(!exists)
		return write(tx, req)
	}
	rcs, err = s.commit(r, rt, req)
	return rcs, missing.Load(), err
}

// checkTarget has the nodes judge a change before it is stored.
func (s *Server) checkTarget(r *http.Request, rt routes.Route, req routes.Request, id string) error {
	if rt.Method == http.MethodDelete && req.Bool("force", false) {
		return nil
	}
	tx, err := s.cfg.Engine.Preview(actor(r), func(tx *model.Tx) error {
		if _, err := rt.Write(tx, &req); err != nil {
			return err
		}
		return mayChange(r, tx)
	})
	if err != nil {
		return nil //nolint:nilerr // the change itself fails in the same way, and says more
	}
	return s.cfg.Targets.Check(r.Context(), tx.World, kindOf(rt), id)
}

// answerTarget shows the target, or an empty object where it is gone.
func (s *Server) answerTarget(w http.ResponseWriter, rt routes.Route, req *routes.Request, id string) {
	if rt.Success == http.StatusCreated {
		w.Header().Set("Location", "./"+string(kindOf(rt))+"/"+url.PathEscape(id))
	}
	req.Path["target"] = id
	for _, get := range s.cfg.TargetRoutes {
		// What GET shows of the same object is the answer to its change.
		path := rt.Path
		if rt.Method == http.MethodPost {
			path = "/" + string(kindOf(rt)) + "/{target}"
		}
		if get.Read == nil || get.Path != path || rt.Method == http.MethodDelete {
			continue
		}
		if body, err := get.Read(s.cfg.Engine.World(), req); err == nil {
			if shown, ok := body.(v1.GatewayTarget); ok {
				s.explainTarget(kindOf(rt), &shown)
			}
			s.write(w, rt.Success, body)
			return
		}
	}
	s.write(w, rt.Success, struct{}{})
}

// Times to wait for a target.
const (
	defaultTargetWait = time.Minute
	undoLimit         = time.Minute
)

func targetPatience(r *http.Request, wait time.Duration) (context.Context, context.CancelFunc, error) {
	if q := r.URL.Query().Get("resource_timeout"); q != "" {
		var err error
		if wait, err = time.ParseDuration(q); err != nil {
			return nil, nil, apierror.New(v1.FailInvalidRequest, "'%s' is no time to wait.", q).
				Because("query parameter 'resource_timeout' must be a duration").Fix("Write it like 30s.")
		}
	}
	if wait <= 0 {
		wait = defaultTargetWait
	}
	ctx, cancel := context.WithTimeout(r.Context(), wait)
	return ctx, cancel, nil
}

// refusal is the first error among the entries of an answer.
func refusal(rcs []v1.ApiCallRc) error {
	for _, rc := range rcs {
		if rc.RetCode.IsError() {
			f := apierror.New(rc.RetCode, "%s", rc.Message)
			f.Cause, f.Correction = rc.Cause, rc.Correction
			return f
		}
	}
	return nil
}

// failTarget answers an error in the gateway's way; status is 0 where the error decides.
func (s *Server) failTarget(w http.ResponseWriter, r *http.Request, err error, status int) {
	rc := s.entry(r, err, 0)
	if status == 0 {
		status = http.StatusInternalServerError
		if f, ok := apierror.As(err); ok {
			status = f.HTTPStatus()
		}
	}
	message := rc.Message
	for _, more := range []string{rc.Cause, rc.Correction} {
		if more != "" {
			message = strings.TrimSuffix(message, ".") + ". " + strings.ToUpper(more[:1]) + strings.TrimSuffix(more[1:], ".") + "."
		}
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	// A client that has gone needs no answer.
	_ = json.NewEncoder(w).Encode(v1.GatewayError{Code: http.StatusText(status), Message: message})
}
