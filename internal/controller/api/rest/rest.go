// Package rest is the HTTP layer of the API. It authenticates and decodes requests, calls the routes of the features,
// and writes the responses. The quirks of LINSTOR's wire format are confined to this package.
//
// Invariant: every error response is a list of ApiCallRc entries, and its HTTP status is derived from the
// return code.
package rest

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"path"
	"strings"
	"sync"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/audit"
	"github.com/holdfast-storage/holdfast/internal/controller/api/authn"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/errorreport"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// Config contains the dependencies and settings of a Server.
type Config struct {
	Engine *engine.Engine
	Routes []route.Route
	// Submit carries out the change of a route.
	Submit func(context.Context, *route.Request, route.WriteFunc) (v1.Plan, error)
	// Prepare fetches what the route of a request needs from a remote.
	Prepare func(context.Context, *route.Request) error
	// Progress and Monitor are those of route.Request.
	Progress func() map[string]v1.BackupProgress
	Monitor  route.Monitor
	// DefaultWait is how long a request waits for satellites unless it specifies a time.
	DefaultWait time.Duration
	Reports     *errorreport.Store
	Log         *slog.Logger
	Now         func() time.Time
	Version     v1.ControllerVersion
	// Metrics serves /metrics.
	Metrics http.Handler
	// Authenticator identifies callers.
	Authenticator *authn.Authenticator
	// Audit, if set, is called for every mutating request.
	Audit func(v1.AuditEntry)
	// Observe is called for every completed request.
	Observe func(call string, status int, took time.Duration)
}

// Server serves the API.
type Server struct {
	cfg Config
	mux *http.ServeMux
	// routes is by pattern. Requests that match none get the empty route, which only administrators may use.
	routes  map[string]*route.Route
	streams *eventStreams
	limits  memoryLimits
	open    openRequests
	// gzipPool holds *gzip.Writer values. A new writer allocates a megabyte, which takes longer than sending
	// a small response.
	gzipPool sync.Pool
}

// New returns a Server. It registers a listener with the engine, so the engine must not be running yet.
func New(cfg Config) *Server {
	s := &Server{cfg: cfg, mux: http.NewServeMux(), streams: newEventStreams(), limits: newMemoryLimits()}
	s.open.checks = map[*http.Request]func(){}
	cfg.Engine.Listen(s.open.onChange)
	cfg.Engine.Listen(s.streams.onChange)
	s.routes = map[string]*route.Route{}
	for _, rt := range cfg.Routes {
		s.handle(&rt, s.handlerFor(&rt))
	}
	for _, own := range s.ownEndpoints() {
		s.handle(&own.route, own.serve)
	}
	return s
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	start := s.cfg.Now()
	if s.cfg.Authenticator.HandleCORS(w.Header(), r) {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	pathErr := s.checkDeletePath(r)
	if p := r.URL.EscapedPath(); len(p) > 1 && strings.HasSuffix(p, "/") && !strings.HasPrefix(p, "/ui") {
		// Trim only unescaped slashes. An escaped slash is part of a name, and removing it from the name
		// "n1/lost/" would select a different endpoint.
		escaped := strings.TrimRight(p, "/")
		r.URL.Path, r.URL.RawPath = r.URL.Path[:len(r.URL.Path)-len(p)+len(escaped)], escaped
	}
	rec := &statusRecorder{ResponseWriter: w, status: http.StatusOK}
	_, pattern := s.mux.Handler(r)
	rt := cmp.Or(s.routes[pattern], &route.Route{})
	finishAudit := s.startAudit(r, rt)
	r, rejection := s.authenticate(r, rt)
	if rejection == nil {
		var stop func()
		r, stop = s.endOnRevocation(r, rt)
		defer stop()
	}
	s.respond(rec, r, pattern, cmp.Or(rejection, pathErr))
	finishAudit(r, rec.status)
	if s.cfg.Observe != nil {
		s.cfg.Observe(pattern, rec.status, s.cfg.Now().Sub(start))
	}
}

// checkDeletePath rejects a deletion with an empty name, "." or "..". The normalized path would name the parent
// object, such as all replicas of a resource instead of one.
func (s *Server) checkDeletePath(r *http.Request) error {
	if r.Method != http.MethodDelete {
		return nil
	}
	p, endsWithSlash := strings.CutSuffix(r.URL.EscapedPath(), "/")
	probe := r.Clone(r.Context())
	probe.URL = r.URL.JoinPath("name")
	if _, child := s.mux.Handler(probe); path.Clean(p) == p && (!endsWithSlash || child == "") {
		return nil
	}
	return apierror.New(v1.FailInvalidRequest, "Nothing was deleted.").
		Because("a name in the path '%s' is empty, '.' or '..'", audit.MaskURI(r.URL.Path)).
		Fix("Specify the name of the object.").WithStatus(http.StatusBadRequest)
}

// respond dispatches a request, or writes the error if the request was rejected.
func (s *Server) respond(rec *statusRecorder, r *http.Request, pattern string, rejection error) {
	w, done := s.compress(rec, r)
	defer done()
	defer s.recoverPanic(w, r)
	if rejection == nil {
		rejection = s.limits.bodies.buffer(rec, r)
	}
	switch {
	case rejection != nil:
		if r.ContentLength != 0 {
			w.Header().Set("Connection", "close") // do not wait for the rest of the body
		}
		s.fail(w, r, rejection, 0)
	case pattern != "":
		s.mux.ServeHTTP(w, r)
	case r.Method == http.MethodOptions:
		w.WriteHeader(http.StatusNoContent)
	default:
		s.notFound(w, r)
	}
}

// notFound writes the response for an unknown path or method.
func (s *Server) notFound(w http.ResponseWriter, r *http.Request) {
	shown := audit.MaskURI(r.URL.Path)
	for _, m := range []string{"GET", "POST", "PUT", "PATCH", "DELETE"} {
		probe := r.Clone(r.Context())
		probe.Method = m
		if _, p := s.mux.Handler(probe); p != "" {
			s.fail(w, r, apierror.New(v1.FailUnknownError, "Method %s is not allowed for '%s'.", r.Method, shown).
				Fix("Use %s.", m).WithStatus(http.StatusMethodNotAllowed), 0)
			return
		}
	}
	s.fail(w, r, apierror.New(v1.FailUnknownError, "Path '%s' not found on server.", shown).
		Fix("Check the path; all API paths start with /v1.").WithStatus(http.StatusNotFound), 0)
}

// recoverPanic converts a panic in a handler to an error report.
func (s *Server) recoverPanic(w http.ResponseWriter, r *http.Request) {
	p := recover()
	if err, _ := p.(error); errors.Is(err, http.ErrAbortHandler) {
		panic(p) // the handler wants the connection to be broken
	}
	if p != nil {
		s.fail(w, r, engine.NewPanicError(p), 0)
	}
}
