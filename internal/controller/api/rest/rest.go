// Package rest is the HTTP adapter of the API: it decodes requests, runs the pure
// routes of package object through the engine, waits for the satellites concerned
// and writes the answers. It alone knows the quirks of the API's dialect.
//
// Invariant: every error answer is a list of ApiCallRc entries, and its HTTP
// status follows from the return code.
package rest

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/authn"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/errorreport"
	"github.com/holdfast-storage/holdfast/internal/controller/satlink"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
)

// Satellites is what the adapter needs of the link.
type Satellites interface {
	Peer(node string) (link.Peer, bool)
	Fence() wire.Fence
	Reconnect(node string)
	// Rescan has a node look anew at its part of a resource, and report.
	Rescan(node, definition string)
}

// Config is what a server is made of.
type Config struct {
	Engine     *engine.Engine
	Satellites Satellites
	Routes     []routes.Route
	Reports    *errorreport.Store
	Log        *slog.Logger
	Now        func() time.Time
	Version    v1.ControllerVersion
	// Settings is the configuration as GET /controller/config shows it.
	Settings v1.ControllerConfig
	// SetLogLevel changes the level of the running controller.
	SetLogLevel func(v1.LogLevel)
	// LogLevel is the level that the running controller has; nil shows the configured one.
	LogLevel func() v1.LogLevel
	// Wait is how long a call waits for satellites unless it says otherwise.
	Wait time.Duration
	// Invite makes a join token for a node; JoinToken tells that new satellites need one.
	Invite    func(node string) (string, error)
	JoinToken bool
	// Snapshots takes the snapshots that requests order.
	Snapshots routes.Snapshotter
	// Compare asks all satellites what they would do by the definitions as they are.
	Compare func(ctx context.Context) []satlink.Comparison
	// Reach finds out whether a remote can be reached and written.
	Reach func(ctx context.Context, r wire.Remote) error
	// Meet asks another cluster for its identity, and for its certificate where that is needed.
	Meet func(ctx context.Context, other *routes.OtherCluster) error
	// Catalogue reads what backups there are at a remote.
	Catalogue func(ctx context.Context, remote string) (*backupmanifest.Catalog, error)
	// Files has nodes keep their external files.
	Files Files
	// Export writes all that the database holds, and CopyDir is where copies of it go; nil and
	// empty where there is none.
	Export  Exporter
	CopyDir string
	// LogDir is where support reports go; empty for nowhere. RecentLog has the controller's own
	// newest log lines; nil for none.
	LogDir    string
	RecentLog func() []byte
	// Targets keeps the gateway's targets, and TargetRoutes are their calls below /api/v2.
	Targets      Targets
	TargetRoutes []routes.Route
	// Metrics serves /metrics; nil leaves it out.
	Metrics http.Handler
	// Door says who calls.
	Door *authn.Door
	// Audit is told of every call that was made to change something; nil is nobody.
	Audit func(v1.AuditEntry)
	// Observe is told of every finished call.
	Observe func(call string, status int, took time.Duration)
}

// Server serves the API.
type Server struct {
	cfg     Config
	mux     *http.ServeMux
	calls   []string
	streams *streams
	bounds  bounds
	// idleZips has *gzip.Writer: a new writer takes a megabyte, and longer than a small answer does.
	idleZips sync.Pool
}

// New makes a server; the engine must not run yet, as the server listens to it.
func New(cfg Config) *Server {
	s := &Server{cfg: cfg, mux: http.NewServeMux(), streams: newStreams(), bounds: newBounds()}
	cfg.Engine.Listen(s.streams.notice)
	for _, r := range cfg.Routes {
		s.handle(r.Method+" /v1"+r.Path, s.route(r))
	}
	s.live()
	s.gateway()
	s.handle("GET /v1/events/drbd/promotion", s.promotionEvents)
	s.handle("GET /v1/events/nodes", s.nodeEvents)
	s.handle("GET /v1/events/audit", s.auditEvents)
	s.handle("GET /health", s.health)
	if cfg.Metrics != nil {
		s.handle("GET /metrics", cfg.Metrics.ServeHTTP)
	}
	return s
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	began := s.cfg.Now()
	if s.cfg.Door.Share(w.Header(), r) {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	if p := r.URL.EscapedPath(); len(p) > 1 && strings.HasSuffix(p, "/") && !strings.HasPrefix(p, "/ui") {
		// An escaped slash is part of a name: without it the name "n1/lost/" would lead to another call.
		escaped := strings.TrimRight(p, "/")
		r.URL.Path, r.URL.RawPath = r.URL.Path[:len(r.URL.Path)-len(p)+len(escaped)], escaped
	}
	rec := &recorder{ResponseWriter: w, status: http.StatusOK}
	_, pattern := s.mux.Handler(r)
	end := s.attend(r, pattern)
	r, refused := s.admit(r, pattern)
	s.respond(rec, r, pattern, refused)
	end(r, rec.status)
	if s.cfg.Observe != nil {
		s.cfg.Observe(pattern, rec.status, s.cfg.Now().Sub(began))
	}
}

// respond answers a call, or says why it was refused.
func (s *Server) respond(rec *recorder, r *http.Request, pattern string, refused error) {
	w, done := s.compress(rec, r)
	defer done()
	defer s.recovered(w, r)
	if refused == nil {
		var free func()
		if free, refused = s.bounds.receive(rec, r); refused == nil {
			defer free()
		}
	}
	switch {
	case refused != nil:
		if r.ContentLength != 0 {
			w.Header().Set("Connection", "close") // the rest of the body is not waited for
		}
		s.fail(w, r, refused, 0)
	case pattern != "":
		s.mux.ServeHTTP(w, r)
	case r.Method == http.MethodOptions:
		w.WriteHeader(http.StatusNoContent)
	default:
		s.lost(w, r)
	}
}

// lost answers for a path or a method that does not exist.
func (s *Server) lost(w http.ResponseWriter, r *http.Request) {
	for _, m := range []string{"GET", "POST", "PUT", "PATCH", "DELETE"} {
		probe := r.Clone(r.Context())
		probe.Method = m
		if _, p := s.mux.Handler(probe); p != "" {
			s.fail(w, r, apierror.New(v1.FailUnknownError, "Method %s is not allowed for '%s'.", r.Method, r.URL.Path).
				Fix("Use %s.", m).WithStatus(http.StatusMethodNotAllowed), 0)
			return
		}
	}
	s.fail(w, r, apierror.New(v1.FailUnknownError, "Path '%s' not found on server.", r.URL.Path).
		Fix("Check the path; the API is below /v1.").WithStatus(http.StatusNotFound), 0)
}

// recovered turns a panic of a handler into an error report.
func (s *Server) recovered(w http.ResponseWriter, r *http.Request) {
	if p := recover(); p != nil {
		s.fail(w, r, engine.Panicked(p), 0)
	}
}

// context bounds how long a call waits for satellites.
func (s *Server) patience(r *http.Request) (context.Context, context.CancelFunc, error) {
	wait := s.cfg.Wait
	switch q := strings.ToLower(r.URL.Query().Get("wait")); q {
	case "", "true":
	case "false":
		wait = 0
	default:
		d, err := time.ParseDuration(q)
		if err != nil || d < 0 {
			return nil, nil, apierror.New(v1.FailInvalidRequest, "'%s' is no time to wait.", q).
				Because("query parameter 'wait' must be a duration").Fix("Use true, false, or a duration such as 30s.").WithStatus(http.StatusBadRequest)
		}
		wait = d
	}
	ctx, cancel := context.WithTimeout(r.Context(), wait)
	return ctx, cancel, nil
}
