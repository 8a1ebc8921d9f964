// Package rest is the HTTP layer of the API. It decodes requests, runs the pure functions of package routes
// through the engine, waits for the affected satellites and writes the responses. The quirks of LINSTOR's
// wire format are confined to this package.
//
// Invariant: every error response is a list of ApiCallRc entries, and its HTTP status is derived from the
// return code.
package rest

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"path"
	"strings"
	"sync"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/audit"
	"github.com/holdfast-storage/holdfast/internal/controller/api/authn"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/errorreport"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/recovery"
	"github.com/holdfast-storage/holdfast/internal/controller/operation/runtime"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/controller/satlink"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Satellites is the part of the satellite link that the server uses.
type Satellites interface {
	Peer(node string) (link.Peer, bool)
	Fence() wire.Fence
	Reconnect(node string)
	// Rescan makes a node scan its replica of a resource again and report the result.
	Rescan(node, definition string)
}

// Config contains the dependencies and settings of a Server.
type Config struct {
	Engine     *engine.Engine
	Satellites Satellites
	Routes     []route.Route
	Reports    *errorreport.Store
	Log        *slog.Logger
	Now        func() time.Time
	Version    v1.ControllerVersion
	// Settings is the configuration that GET /controller/config returns.
	Settings v1.ControllerConfig
	// SetLogLevel changes the level of the running controller.
	SetLogLevel func(v1.LogLevel)
	// LogLevel returns the current log level. If it is nil, the configured level is reported.
	LogLevel func() v1.LogLevel
	// DefaultWait is how long a request waits for satellites unless it specifies a time.
	DefaultWait time.Duration
	// CreateJoinToken creates a join token for a node. RequireJoinToken means that new satellites need a
	// token.
	CreateJoinToken  func(node string) (string, error)
	RequireJoinToken bool
	// Operations drives the operations that requests start. Progress returns that of their transfers by ID.
	Operations *runtime.Runner
	Progress   func() map[string]v1.BackupProgress
	// Compare asks all satellites which steps they would perform to reach the desired state.
	Compare func(ctx context.Context, w *model.World) []satlink.Comparison
	// Inventories asks all satellites for their records.
	Inventories func(ctx context.Context) []recovery.Answer
	Monitor     route.Monitor
	// TestReceiver sends a test notification.
	TestReceiver func(ctx context.Context, r v1.NotificationReceiver, w *model.World) error
	// ProbeRemote finds out what a remote permits.
	ProbeRemote func(ctx context.Context, r wire.Remote) (v1.S3Capabilities, error)
	// ProbeCluster queries the identity of another cluster and, if needed, its certificate.
	ProbeCluster func(ctx context.Context, other *route.OtherCluster) error
	// LoadCatalog lists the backups on a remote.
	LoadCatalog func(ctx context.Context, remote string) (*backupmanifest.Catalog, error)
	// Export writes the entire database, and BackupDir is the directory for database backups. They are nil
	// and empty if the database is not on disk.
	Export    Exporter
	BackupDir string
	// LogDir is the directory for SOS reports, or empty if there is none. RecentLog, if set, returns the
	// controller's most recent log lines.
	LogDir    string
	RecentLog func() []byte
	// TargetRoutes are the endpoints of the gateway targets, below /api/v2.
	TargetRoutes []route.Route
	// Metrics, if set, serves /metrics.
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
	cfg       Config
	mux       *http.ServeMux
	endpoints []string
	streams   *eventStreams
	limits    memoryLimits
	open      openRequests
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
	for _, r := range cfg.Routes {
		s.handle(r.Method+" /v1"+r.Path, s.handlerFor(r))
	}
	s.registerRuntimeRoutes()
	s.registerGatewayRoutes()
	s.handle("GET /v1/events/drbd/promotion", s.serveMayPromoteEvents)
	s.handle("GET /v1/events/nodes", s.serveNodeEvents)
	s.handle("GET /v1/events/audit", s.serveAuditEvents)
	s.handle("GET /health", s.serveHealth)
	if cfg.Metrics != nil {
		s.handle("GET /metrics", cfg.Metrics.ServeHTTP)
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
	finishAudit := s.startAudit(r, pattern)
	r, rejection := s.authenticate(r, pattern)
	if rejection == nil {
		var stop func()
		r, stop = s.endOnRevocation(r, pattern)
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
	if p := recover(); p != nil {
		s.fail(w, r, engine.NewPanicError(p), 0)
	}
}

// waitContext returns a context that limits how long a request waits for satellites.
func (s *Server) waitContext(r *http.Request) (context.Context, context.CancelFunc, error) {
	wait := s.cfg.DefaultWait
	switch q := strings.ToLower(r.URL.Query().Get("wait")); q {
	case "", "true":
	case "false":
		wait = 0
	default:
		d, err := time.ParseDuration(q)
		if err != nil || d < 0 {
			return nil, nil, apierror.New(v1.FailInvalidRequest, "'%s' is not a valid timeout.", q).
				Because("query parameter 'wait' must be a duration").
				Fix("Use true, false, or a duration such as 30s.").WithStatus(http.StatusBadRequest)
		}
		wait = d
	}
	ctx, cancel := context.WithTimeout(r.Context(), wait)
	return ctx, cancel, nil
}
