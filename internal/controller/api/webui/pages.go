package webui

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/webui/page"
)

// registerForms registers the handlers for actions, settings and login.
func (s *Site) registerForms() {
	s.mux.HandleFunc("GET /do/{action}", s.serveAction)
	s.mux.HandleFunc("POST /do/{action}", s.serveAction)
	s.mux.HandleFunc("POST /web/scheme", s.setScheme)
	s.mux.HandleFunc("GET /web/login", s.showLogin)
	s.mux.HandleFunc("POST /web/login", s.login)
	s.mux.HandleFunc("POST /web/logout", s.logout)
}

// registerPages registers the read-only pages.
func (s *Site) registerPages() {
	s.handlePage("/{$}", "overview", func(f page.Facts, _ *http.Request) (page.Frame, bool) {
		return page.Frame{
			Title:       "Overview",
			Section:     "/",
			Live:        "all",
			Performance: page.BuildPerformance(f, "", "", ""),
			Body:        page.BuildOverview(f, s.cfg.State.Journal()),
		}, true
	})
	s.handlePage("/volumes", "volumes", func(f page.Facts, r *http.Request) (page.Frame, bool) {
		return page.Frame{
			Title:   "Volumes",
			Section: "/volumes",
			Live:    "all",
			Body:    page.BuildVolumes(f, page.ParseFilter(r.URL.Query())),
		}, true
	})
	s.handlePage("/nodes", "nodes", func(f page.Facts, r *http.Request) (page.Frame, bool) {
		return page.Frame{
			Title:   "Nodes",
			Section: "/nodes",
			Live:    "all",
			Body:    page.BuildNodes(f, page.ParseFilter(r.URL.Query())),
		}, true
	})
	s.handlePage("/storage", "storage", func(f page.Facts, r *http.Request) (page.Frame, bool) {
		return page.Frame{
			Title:   "Storage",
			Section: "/storage",
			Live:    "all",
			Body:    page.BuildStorage(f, page.ParseFilter(r.URL.Query())),
		}, true
	})
	s.handlePage("/storage/disks", "disks", func(_ page.Facts, r *http.Request) (page.Frame, bool) {
		found, errs := getJSON[[]v1.PhysicalStorage](s, r, "/v1/physical-storage")
		body := page.BuildDisks(found, r.URL.Query().Get("node"))
		body.Errors = errs
		return page.Frame{Title: "Unused disks", Section: "/storage", Body: body}, true
	})
	s.handlePage("/groups", "groups", func(f page.Facts, _ *http.Request) (page.Frame, bool) {
		return page.Frame{Title: "Groups", Section: "/groups", Live: "all", Body: page.BuildGroups(f)}, true
	})
	s.registerProtectionPages()
	s.registerAdminPages()
	s.registerObjectPages()
}

// registerObjectPages registers the pages of individual volumes, nodes and storage pools.
func (s *Site) registerObjectPages() {
	s.handlePage("/volumes/{name}", "volume", func(f page.Facts, r *http.Request) (page.Frame, bool) {
		v, ok := page.BuildVolume(f, r.PathValue("name"), s.cfg.State.Journal())
		if v.NeedsDiagnosis {
			v.Diagnosis = s.diagnosis(r, v.Name)
		}
		return page.Frame{Title: v.Name, Section: "/volumes", Live: "definition/" + v.Name, Body: v,
			Performance: page.BuildPerformance(f, v.Name, "", "")}, ok
	})
	// This page lists the buckets, so it is not refreshed automatically.
	s.handlePage("/volumes/{name}/backups", "backups", func(f page.Facts, r *http.Request) (page.Frame, bool) {
		name := r.PathValue("name")
		body := page.BuildBackups(f, name, func(remote string) (v1.BackupList, []v1.ApiCallRc) {
			return getJSON[v1.BackupList](s, r,
				"/v1/remotes/"+url.PathEscape(remote)+"/backups?rsc_name="+url.QueryEscape(name))
		})
		return page.Frame{Title: "Backups of " + name, Section: "/volumes", Body: body}, true
	})
	s.handlePage("/nodes/{name}", "node", func(f page.Facts, r *http.Request) (page.Frame, bool) {
		n, ok := page.BuildNode(f, r.PathValue("name"), s.cfg.State.Journal())
		return page.Frame{Title: n.Name, Section: "/nodes", Live: "node/" + n.Name, Body: n,
			Performance: page.BuildPerformance(f, "", n.Name, "")}, ok
	})
	s.handlePage("/storage/{node}/{name}", "pool", func(f page.Facts, r *http.Request) (page.Frame, bool) {
		rows, ok := page.BuildPool(f, r.PathValue("node"), r.PathValue("name"))
		if !ok {
			return page.Frame{Section: "/storage"}, false
		}
		p := rows[0]
		return page.Frame{Title: p.Name + " on " + p.Node, Section: "/storage", Live: "node/" + p.Node, Body: rows,
			Performance: page.BuildPerformance(f, "", p.Node, p.Name)}, true
	})
}

// registerProtectionPages registers the pages for backups and exports.
func (s *Site) registerProtectionPages() {
	s.handlePage("/protection", "protection", func(f page.Facts, r *http.Request) (page.Frame, bool) {
		planned, _ := getJSON[v1.ScheduledRscsList](s, r, "/v1/view/schedules-by-resource?active-only=true")
		return page.Frame{
			Title:   "Protection",
			Section: "/protection",
			Live:    "all",
			Body:    page.BuildProtection(f, page.ParseFilter(r.URL.Query()), planned.Data),
		}, true
	})
	// This page lists the bucket, so it is not refreshed automatically.
	s.handlePage("/protection/remotes/{name}", "bucket", func(f page.Facts, r *http.Request) (page.Frame, bool) {
		body, ok := page.BuildBucket(f, r.PathValue("name"), page.ParseFilter(r.URL.Query()),
			func(remote string) (v1.BackupList, []v1.ApiCallRc) {
				return getJSON[v1.BackupList](s, r, "/v1/remotes/"+url.PathEscape(remote)+"/backups")
			})
		return page.Frame{Title: body.Remote.RemoteName, Section: "/protection", Body: body}, ok
	})
	s.handlePage("/exports", "exports", func(f page.Facts, _ *http.Request) (page.Frame, bool) {
		return page.Frame{Title: "Exports", Section: "/exports", Live: "all", Body: page.BuildExports(f)}, true
	})
}

// registerAdminPages registers the activity, search and settings pages.
func (s *Site) registerAdminPages() {
	s.handlePage("/activity", "activity", func(f page.Facts, r *http.Request) (page.Frame, bool) {
		reports, _ := getJSON[[]v1.ErrorReport](s, r, "/v1/error-reports")
		return page.Frame{
			Title:   "Activity",
			Section: "/activity",
			Live:    "all",
			Body:    page.BuildActivity(f, s.cfg.State.Journal(), reports, page.ParseActivityFilter(r.URL.Query())),
		}, true
	})
	s.handlePage("/activity/reports/{name}", "report", func(_ page.Facts, r *http.Request) (page.Frame, bool) {
		found, _ := getJSON[[]v1.ErrorReport](s, r, "/v1/error-reports/"+url.PathEscape(r.PathValue("name")))
		if len(found) == 0 {
			return page.Frame{Section: "/activity"}, false
		}
		return page.Frame{Title: "Error report", Section: "/activity", Body: page.BuildReport(found[0])}, true
	})
	s.handlePage("/activity/notifications", "notifications", func(f page.Facts, _ *http.Request) (page.Frame, bool) {
		body := page.BuildNotifications(f)
		return page.Frame{Title: "Notifications", Section: "/activity", Live: "all", Body: body}, true
	})
	s.mux.HandleFunc("GET /activity/sos", s.proxy("/v1/sos-report/download"))
	s.mux.HandleFunc("GET /settings/metrics", s.proxy("/metrics"))
	s.handlePage("/search", "search", func(f page.Facts, r *http.Request) (page.Frame, bool) {
		return page.Frame{Title: "Search", Body: page.BuildSearch(f, r.URL.Query().Get("q"))}, true
	})
	s.handlePage("/settings", "settings", func(f page.Facts, r *http.Request) (page.Frame, bool) {
		body := page.BuildSettings(f, s.cfg.Version, colorScheme(r))
		body.GUI, body.LoggedIn = s.hasGUI(), len(r.CookiesNamed(sessionCookie)) > 0
		tokens, errs := getJSON[v1.AuthTokenListResponse](s, r, "/v1/controller/auth/token")
		config, _ := getJSON[v1.ControllerConfig](s, r, "/v1/controller/config")
		body.AddAPIData(tokens.List, len(errs) == 0, config)
		return page.Frame{Title: "Settings", Section: "/settings", Body: body}, true
	})
}

// apiTimeout is how long a page waits for data that only the satellites can provide.
const apiTimeout = 5 * time.Second

// getJSON reads and decodes an API response. On failure, it returns the error messages.
func getJSON[T any](s *Site, r *http.Request, path string) (T, []v1.ApiCallRc) {
	var out T
	ctx, cancel := context.WithTimeout(r.Context(), apiTimeout)
	defer cancel()
	status, data := s.callAPI(r.WithContext(ctx), page.Call{Method: http.MethodGet, Path: path}, nil)
	if status == http.StatusOK && json.Unmarshal(data, &out) == nil {
		return out, nil
	}
	return out, parseMessages(status, data)
}

// diagnosis returns the doctor's diagnosis of a volume, or nil if the request fails.
func (s *Site) diagnosis(r *http.Request, volume string) *page.Diagnosis {
	d, errs := getJSON[v1.Diagnosis](s, r, "/v1/resource-definitions/"+url.PathEscape(volume)+"/doctor")
	if len(errs) > 0 {
		return nil
	}
	return page.BuildDiagnosis(d)
}

// handlePage registers a page. The build function returns false if the requested object does not exist.
func (s *Site) handlePage(path, name string, build func(page.Facts, *http.Request) (page.Frame, bool)) {
	s.mux.HandleFunc("GET "+path, func(w http.ResponseWriter, r *http.Request) {
		// Read the sequence number first, so that a change during rendering is not missed.
		seen := s.notifier.lastSequence()
		facts := s.facts()
		facts.Range = r.URL.Query().Get("range")
		f, ok := build(facts, r)
		f.Seen = seen
		if !ok {
			s.notFound(w, r, f.Section, r.PathValue("name"))
			return
		}
		f.Nodes = facts.Status.Nodes
		s.render(w, r, http.StatusOK, name, f)
	})
}

// notFound shows a page for an object that does not exist, with a link to its section.
func (s *Site) notFound(w http.ResponseWriter, r *http.Request, section, name string) {
	s.render(w, r, http.StatusNotFound, "missing", page.Frame{Title: "Not found", Section: section, Body: name})
}

// serveUnknown keeps a URL of the web UI from reaching the API, which does not know the session.
func (s *Site) serveUnknown(w http.ResponseWriter, r *http.Request) {
	s.notFound(w, r, "/", r.URL.Path)
}
