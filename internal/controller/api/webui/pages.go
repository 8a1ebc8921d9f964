package webui

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/webui/page"
)

// forms registers what can be done.
func (s *Site) forms() {
	s.mux.HandleFunc("GET /do/{action}", s.action)
	s.mux.HandleFunc("POST /do/{action}", s.action)
	s.mux.HandleFunc("POST /web/scheme", s.setScheme)
	s.mux.HandleFunc("GET /web/login", s.askLogin)
	s.mux.HandleFunc("POST /web/login", s.login)
	s.mux.HandleFunc("POST /web/logout", s.logout)
}

// pages registers what can be looked at.
func (s *Site) pages() {
	s.look("/{$}", "overview", func(f page.Facts, _ *http.Request) (page.Frame, bool) {
		return page.Frame{Title: "Overview", Section: "/", Live: "all", Body: page.ShowOverview(f, s.cfg.State.Journal())}, true
	})
	s.look("/volumes", "volumes", func(f page.Facts, r *http.Request) (page.Frame, bool) {
		return page.Frame{Title: "Volumes", Section: "/volumes", Live: "all", Body: page.ShowVolumes(f, page.ReadFilter(r.URL.Query()))}, true
	})
	s.look("/volumes/{name}", "volume", func(f page.Facts, r *http.Request) (page.Frame, bool) {
		v, ok := page.ShowVolume(f, r.PathValue("name"), s.cfg.State.Journal())
		if v.Ails {
			v.Diagnosis = s.diagnosis(r, v.Name)
		}
		return page.Frame{Title: v.Name, Section: "/volumes", Live: "definition/" + v.Name, Body: v}, ok
	})
	s.look("/nodes", "nodes", func(f page.Facts, r *http.Request) (page.Frame, bool) {
		return page.Frame{Title: "Nodes", Section: "/nodes", Live: "all", Body: page.ShowNodes(f, page.ReadFilter(r.URL.Query()))}, true
	})
	s.look("/storage", "storage", func(f page.Facts, r *http.Request) (page.Frame, bool) {
		return page.Frame{Title: "Storage", Section: "/storage", Live: "all", Body: page.ShowStorage(f, page.ReadFilter(r.URL.Query()))}, true
	})
	s.look("/storage/disks", "disks", func(_ page.Facts, r *http.Request) (page.Frame, bool) {
		found, refused := ask[[]v1.PhysicalStorage](s, r, "/v1/physical-storage")
		body := page.ShowDisks(found, r.URL.Query().Get("node"))
		body.Refused = refused
		return page.Frame{Title: "Unused disks", Section: "/storage", Body: body}, true
	})
	s.look("/groups", "groups", func(f page.Facts, _ *http.Request) (page.Frame, bool) {
		return page.Frame{Title: "Groups", Section: "/groups", Live: "all", Body: page.ShowGroups(f)}, true
	})
	s.look("/protection", "protection", func(f page.Facts, r *http.Request) (page.Frame, bool) {
		planned, _ := ask[v1.ScheduledRscsList](s, r, "/v1/view/schedules-by-resource?active-only=true")
		return page.Frame{Title: "Protection", Section: "/protection", Live: "all", Body: page.ShowProtection(f, page.ReadFilter(r.URL.Query()), planned.Data)}, true
	})
	s.look("/protection/exports", "exports", func(f page.Facts, _ *http.Request) (page.Frame, bool) {
		return page.Frame{Title: "Exports", Section: "/protection", Live: "all", Body: page.ShowExports(f)}, true
	})
	s.look("/activity", "activity", func(f page.Facts, r *http.Request) (page.Frame, bool) {
		reports, _ := ask[[]v1.ErrorReport](s, r, "/v1/error-reports")
		return page.Frame{Title: "Activity", Section: "/activity", Live: "all", Body: page.ShowActivity(f, s.cfg.State.Journal(), reports, page.ReadWanted(r.URL.Query()))}, true
	})
	s.look("/activity/reports/{name}", "report", func(_ page.Facts, r *http.Request) (page.Frame, bool) {
		found, _ := ask[[]v1.ErrorReport](s, r, "/v1/error-reports/"+url.PathEscape(r.PathValue("name")))
		if len(found) == 0 {
			return page.Frame{Section: "/activity"}, false
		}
		return page.Frame{Title: "Error report", Section: "/activity", Body: page.ShowReport(found[0])}, true
	})
	s.mux.HandleFunc("GET /activity/sos", s.pass("/v1/sos-report/download"))
	s.mux.HandleFunc("GET /settings/metrics", s.pass("/metrics"))
	s.look("/search", "search", func(f page.Facts, r *http.Request) (page.Frame, bool) {
		return page.Frame{Title: "Search", Body: page.FindAll(f, r.URL.Query().Get("q"))}, true
	})
	s.look("/settings", "settings", func(f page.Facts, r *http.Request) (page.Frame, bool) {
		body := page.ShowSettings(f, s.cfg.Version, scheme(r))
		body.GUI, body.LoggedIn = s.hasGUI(), len(r.CookiesNamed(tokenCookie)) > 0
		tokens, refused := ask[v1.AuthTokenListResponse](s, r, "/v1/controller/auth/token")
		config, _ := ask[v1.ControllerConfig](s, r, "/v1/controller/config")
		body.Access(tokens.List, len(refused) == 0, config)
		return page.Frame{Title: "Settings", Section: "/settings", Body: body}, true
	})
	s.look("/nodes/{name}", "node", func(f page.Facts, r *http.Request) (page.Frame, bool) {
		n, ok := page.ShowNode(f, r.PathValue("name"), s.cfg.State.Journal())
		return page.Frame{Title: n.Name, Section: "/nodes", Live: "node/" + n.Name, Body: n}, ok
	})
}

// patience is how long a page waits for what only the satellites know.
const patience = 5 * time.Second

// ask reads something through the API; false where it did not answer that.
func ask[T any](s *Site, r *http.Request, path string) (T, []v1.ApiCallRc) {
	var out T
	ctx, cancel := context.WithTimeout(r.Context(), patience)
	defer cancel()
	status, data := s.call(r.WithContext(ctx), page.Call{Method: http.MethodGet, Path: path}, nil)
	if status == http.StatusOK && json.Unmarshal(data, &out) == nil {
		return out, nil
	}
	return out, messages(status, data)
}

// diagnosis asks the nodes of a volume what is wrong with it; nil where they do not tell.
func (s *Site) diagnosis(r *http.Request, volume string) *v1.Diagnosis {
	d, refused := ask[v1.Diagnosis](s, r, "/v1/resource-definitions/"+url.PathEscape(volume)+"/doctor")
	if len(refused) > 0 {
		return nil
	}
	return &d
}

// look serves a page that is made from the state alone; make answers false for an object
// that does not exist.
func (s *Site) look(path, name string, make func(page.Facts, *http.Request) (page.Frame, bool)) {
	s.mux.HandleFunc("GET "+path, func(w http.ResponseWriter, r *http.Request) {
		// A change that comes while the page is made must not be missed.
		seen := s.changes.last()
		facts := s.facts()
		f, ok := make(facts, r)
		f.Seen, f.Alarm = seen, len(facts.Status.Alerts)
		if !ok {
			s.missing(w, r, f.Section, r.PathValue("name"))
			return
		}
		s.show(w, r, http.StatusOK, name, f)
	})
}

// missing says that there is no such thing, and where to look.
func (s *Site) missing(w http.ResponseWriter, r *http.Request, section, what string) {
	s.show(w, r, http.StatusNotFound, "missing", page.Frame{Title: "Not found", Section: section, Body: what})
}
