// Package webui serves the web UI, which shows the health of the cluster, running operations, and the plan of
// a change before it is applied. Pages are rendered from the in-memory state. All changes go through the API,
// so permissions, plans and messages are the same as for any other client. The web UI calls a resource
// definition a volume.
//
// Invariants: this package changes no state directly except its sessions, and no page contains a secret.
package webui

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/webui/page"
	"github.com/holdfast-storage/holdfast/internal/controller/api/webui/view"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/controller/status"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// State provides the data from which pages are rendered.
type State interface {
	World() *model.World
	Journal() []v1.JournalEntry
}

// Config contains the dependencies of the web UI.
type Config struct {
	State State
	// API serves every path that is not part of the web UI, and performs all changes.
	API     http.Handler
	Version v1.ControllerVersion
	// Progress, if set, returns the progress of backups and restores by transfer ID.
	Progress func() map[string]v1.BackupProgress
	// Monitor, if set, provides the charts and the events.
	Monitor route.Monitor
	// PasswordLogin means that users can log in with their LDAP password.
	PasswordLogin bool
	// IsReadOnly reports whether the sender of a request has read-only access. If it is nil, no user is
	// read-only.
	IsReadOnly func(*http.Request) bool
	// UserName returns the name under which the API knows the sender of a request.
	UserName func(*http.Request) string
	// UpdateSessions commits a change to the sessions.
	UpdateSessions func(context.Context, func(*model.Tx)) error
	Log            *slog.Logger
	Now            func() time.Time
	// GUI, if set, contains LINBIT's GUI, which is served below /ui/ as long as it has an index.html.
	GUI fs.FS
	// Files contains the templates and static files. If it is nil, the embedded files are used.
	Files fs.FS
}

// Site serves the web UI and forwards all other requests to the API.
type Site struct {
	cfg       Config
	mux       *http.ServeMux
	templates *view.Templates
	files     map[string][]byte
	notifier  *notifier
	// origin rejects cross-origin requests that would make changes.
	origin *http.CrossOriginProtection

	mu             sync.Mutex
	evaluatedWorld *model.World
	status         v1.ClusterStatus
	health         map[*model.Definition]health.Health
	meter          page.RateMeter
	syncs          []page.Sync
}

// New returns a Site.
func New(cfg Config) (*Site, error) {
	s := &Site{
		cfg:      cfg,
		mux:      http.NewServeMux(),
		files:    map[string][]byte{},
		notifier: newNotifier(),
		origin:   http.NewCrossOriginProtection(),
	}
	if cfg.Files == nil {
		s.cfg.Files = view.Files()
	}
	sum := sha256.New()
	for _, name := range []string{"style.css", "live.js", "keys.js", "login.js", "icon.svg", "charts.js",
		"uplot.min.js", "uplot.min.css"} {
		data, err := fs.ReadFile(s.cfg.Files, "static/"+name)
		if err != nil {
			return nil, fmt.Errorf("cannot read static file %s: %w", name, err)
		}
		s.files[name] = data
		sum.Write(data)
	}
	var err error
	if s.templates, err = view.New(s.cfg.Files, hex.EncodeToString(sum.Sum(nil))[:12]); err != nil {
		return nil, err
	}
	s.mux.HandleFunc("GET /web/events", s.serveEvents)
	s.mux.HandleFunc("GET /web/{file}", s.serveStaticFile)
	s.mux.HandleFunc("GET /web/", s.serveUnknown)
	s.registerForms()
	s.registerPages()
	return s, nil
}

// ServeHTTP serves the web UI and passes all other requests to the API.
func (s *Site) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/ui" || strings.HasPrefix(r.URL.Path, guiPath) {
		s.serveGUI(w, r)
		return
	}
	if _, pattern := s.mux.Handler(r); pattern == "" {
		s.cfg.API.ServeHTTP(w, r)
		return
	}
	setSecurityHeaders(w.Header())
	if err := s.origin.Check(r); err != nil {
		http.Error(w, "Cross-origin requests may not make changes.", http.StatusForbidden)
		return
	}
	if err := bufferBody(w, r); err != nil {
		http.Error(w, "Cannot read the form: "+err.Error(), http.StatusBadRequest)
		return
	}
	_, static := s.files[strings.TrimPrefix(r.URL.Path, "/web/")]
	isPublic := static || r.URL.Path == "/web/login"
	if !isPublic && !s.authorize(w, r) {
		return
	}
	s.mux.ServeHTTP(w, r)
}

// setSecurityHeaders restricts a page to the controller's own files and prevents other pages from embedding
// it.
func setSecurityHeaders(h http.Header) {
	h.Set("Content-Security-Policy", "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self'; "+
		"connect-src 'self'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
}

func (s *Site) serveStaticFile(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("file")
	data, ok := s.files[name]
	if !ok {
		s.serveUnknown(w, r)
		return
	}
	types := map[string]string{".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}
	// The URL contains the version, so the response can be cached indefinitely.
	w.Header().Set("Cache-Control", "public, max-age=31536000, immutable")
	write(w, r, http.StatusOK, types[path.Ext(name)]+"; charset=utf-8", data)
}

// facts returns the current state and its evaluation. Open pages reload at the same time, so the evaluation
// is cached for each World.
func (s *Site) facts() page.Facts {
	w := s.cfg.State.World()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.evaluatedWorld != w {
		s.evaluatedWorld = w
		s.status, s.health = status.Evaluate(w)
		s.syncs = s.meter.Update(s.cfg.Now(), page.Syncs(w))
	}
	f := page.Facts{World: w, Status: s.status, VolumeHealth: s.health, Syncs: s.syncs, Now: s.cfg.Now(),
		Monitor: s.cfg.Monitor}
	if s.cfg.Progress != nil {
		f.Progress = s.cfg.Progress()
	}
	return f
}

// render renders a page and writes the response.
func (s *Site) render(w http.ResponseWriter, r *http.Request, status int, name string, f page.Frame) {
	f.Now, f.Scheme, f.ReadOnly = s.cfg.Now(), colorScheme(r), s.isReadOnly(r)
	if !f.Bare {
		f.SetAlerts(s.facts().Status.Alerts)
	}
	data, err := s.templates.Render(name, f)
	if err != nil {
		s.cfg.Log.Error("cannot render a page", "page", r.URL.Path, "err", err)
		http.Error(w, "Cannot render the page; see the controller's log.", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	write(w, r, status, "text/html; charset=utf-8", data)
}

// minGzipBytes is the smallest response that is worth compressing.
const minGzipBytes = 1000

func write(w http.ResponseWriter, r *http.Request, status int, contentType string, data []byte) {
	w.Header().Set("Content-Type", contentType)
	if len(data) >= minGzipBytes && strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		var out bytes.Buffer
		z := gzip.NewWriter(&out)
		if _, err := z.Write(data); err == nil && z.Close() == nil {
			w.Header().Set("Content-Encoding", "gzip")
			w.Header().Set("Vary", "Accept-Encoding")
			data = out.Bytes()
		}
	}
	w.Header().Set("Content-Length", strconv.Itoa(len(data)))
	w.WriteHeader(status)
	// A write error means that the browser has disconnected.
	_ = send(w, data)
}

// writeTimeout is how long a client may take to read a response.
const writeTimeout = 30 * time.Second

// send writes and flushes data, and times out if the client has stopped reading.
func send(w http.ResponseWriter, data []byte) error {
	conn := http.NewResponseController(w)
	// Ignore the error, because not every connection supports deadlines.
	_ = conn.SetWriteDeadline(time.Now().Add(writeTimeout))
	defer func() { _ = conn.SetWriteDeadline(time.Time{}) }()
	if _, err := w.Write(data); err != nil {
		return fmt.Errorf("cannot write to the browser: %w", err)
	}
	if err := conn.Flush(); err != nil {
		return fmt.Errorf("cannot write to the browser: %w", err)
	}
	return nil
}
