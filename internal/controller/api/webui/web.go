// Package webui serves the pages that people look at: whether their data is safe, what is
// going on, and what a change would do before it is made. Pages are made from the state
// in memory; whatever changes something goes through the API's own calls, so that rights,
// plans and messages are the same everywhere.
//
// Invariant: nothing here changes the state itself, and no page has a secret.
package webui

import (
	"bytes"
	"compress/gzip"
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

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/webui/page"
	"github.com/holdfast-storage/holdfast/internal/controller/api/webui/view"
	"github.com/holdfast-storage/holdfast/internal/controller/status/alerts"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// State is what pages are made from.
type State interface {
	World() *model.World
	Journal() []v1.JournalEntry
}

// Config is what the pages need.
type Config struct {
	State State
	// API answers every path that is not a page, and makes all changes.
	API     http.Handler
	Version v1.ControllerVersion
	// Progress tells how far backups and restores are, by the ids of their transfers; nil tells nothing.
	Progress func() map[string]v1.BackupProgress
	// Passwords tells that people can log in with those of a directory.
	Passwords bool
	// Reader tells whether who asks may look and change nothing; nil means nobody is so limited.
	Reader func(*http.Request) bool
	Log    *slog.Logger
	Now    func() time.Time
	// GUI has LINBIT's GUI, which is served below /ui/ while it has an index.html; nil for none.
	GUI fs.FS
	// Files has the templates and what pages load; nil takes those that are built in.
	Files fs.FS
}

// Site serves the pages, and the API beside them.
type Site struct {
	cfg       Config
	mux       *http.ServeMux
	templates *view.Templates
	files     map[string][]byte
	changes   *changes
	vault     vault
	// origin lets only the controller's own pages change something.
	origin *http.CrossOriginProtection

	mu     sync.Mutex
	judged *model.World
	status v1.ClusterStatus
	health map[*model.Definition]alerts.Health
	pace   page.Pace
	syncs  []page.Sync
}

// New makes the site.
func New(cfg Config) (*Site, error) {
	s := &Site{cfg: cfg, mux: http.NewServeMux(), files: map[string][]byte{}, changes: newChanges(), vault: newVault(), origin: http.NewCrossOriginProtection()}
	if cfg.Files == nil {
		s.cfg.Files = view.Files()
	}
	sum := sha256.New()
	for _, name := range []string{"style.css", "live.js", "keys.js", "icon.svg"} {
		data, err := fs.ReadFile(s.cfg.Files, "static/"+name)
		if err != nil {
			return nil, fmt.Errorf("read the page's file %s: %w", name, err)
		}
		s.files[name] = data
		sum.Write(data)
	}
	var err error
	if s.templates, err = view.New(s.cfg.Files, hex.EncodeToString(sum.Sum(nil))[:12]); err != nil {
		return nil, err
	}
	s.mux.HandleFunc("GET /web/events", s.events)
	s.mux.HandleFunc("GET /web/{file}", s.file)
	s.forms()
	s.pages()
	return s, nil
}

// ServeHTTP answers for the pages and gives everything else to the API.
func (s *Site) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/ui" || strings.HasPrefix(r.URL.Path, guiPath) {
		s.gui(w, r)
		return
	}
	if _, pattern := s.mux.Handler(r); pattern == "" {
		s.cfg.API.ServeHTTP(w, r)
		return
	}
	guard(w.Header())
	if err := s.origin.Check(r); err != nil {
		http.Error(w, "This change was asked for by a page of another origin, and refused.", http.StatusForbidden)
		return
	}
	if err := receive(w, r); err != nil {
		http.Error(w, "The form could not be read: "+err.Error(), http.StatusBadRequest)
		return
	}
	if _, static := s.files[strings.TrimPrefix(r.URL.Path, "/web/")]; !static && r.URL.Path != "/web/login" && !s.admit(w, r) {
		return
	}
	s.mux.ServeHTTP(w, r)
}

// guard lets a page load nothing but the controller's own files, and be part of no other.
func guard(h http.Header) {
	h.Set("Content-Security-Policy", "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self'; connect-src 'self'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
}

func (s *Site) file(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("file")
	data, ok := s.files[name]
	if !ok {
		http.NotFound(w, r)
		return
	}
	types := map[string]string{".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}
	// The address has the version, so that a new one is another address.
	w.Header().Set("Cache-Control", "public, max-age=31536000, immutable")
	write(w, r, http.StatusOK, types[path.Ext(name)]+"; charset=utf-8", data)
}

// facts are the present state and what it means. Open pages ask at the same moments, so
// the judgement is shared.
func (s *Site) facts() page.Facts {
	w := s.cfg.State.World()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.judged != w {
		s.judged = w
		s.status, s.health = alerts.Evaluate(w)
		s.syncs = s.pace.Note(s.cfg.Now(), page.Syncs(w))
	}
	f := page.Facts{World: w, Status: s.status, Healths: s.health, Syncs: s.syncs, Now: s.cfg.Now()}
	if s.cfg.Progress != nil {
		f.Progress = s.cfg.Progress()
	}
	return f
}

// show writes a page.
func (s *Site) show(w http.ResponseWriter, r *http.Request, status int, name string, f page.Frame) {
	f.Now, f.Scheme, f.Reader = s.cfg.Now(), scheme(r), s.reader(r)
	data, err := s.templates.Render(name, f)
	if err != nil {
		s.cfg.Log.Error("write a page", "page", r.URL.Path, "err", err)
		http.Error(w, "The page could not be written; see the controller's log.", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	write(w, r, status, "text/html; charset=utf-8", data)
}

// minZip is the size from which an answer is worth compressing.
const minZip = 1000

func write(w http.ResponseWriter, r *http.Request, status int, kind string, data []byte) {
	w.Header().Set("Content-Type", kind)
	if len(data) >= minZip && strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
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
	// A browser that has gone needs no answer.
	_ = send(w, data)
}

// stall is how long a client may take to read what it is sent.
const stall = 30 * time.Second

// send writes to a client that may have stopped reading.
func send(w http.ResponseWriter, data []byte) error {
	conn := http.NewResponseController(w)
	// Where the connection knows no deadline there is none to be kept.
	_ = conn.SetWriteDeadline(time.Now().Add(stall))
	defer func() { _ = conn.SetWriteDeadline(time.Time{}) }()
	if _, err := w.Write(data); err != nil {
		return fmt.Errorf("write to the browser: %w", err)
	}
	if err := conn.Flush(); err != nil {
		return fmt.Errorf("write to the browser: %w", err)
	}
	return nil
}
