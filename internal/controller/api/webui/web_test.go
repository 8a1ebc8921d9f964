package webui_test

import (
	"context"
	"encoding/json"
	"fmt"
	"html"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/webui"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// fixedState is a fixed cluster state.
type fixedState struct{ world *model.World }

func (s fixedState) World() *model.World        { return s.world }
func (s fixedState) Journal() []v1.JournalEntry { return nil }

// newSite returns a web UI for a cluster. If token is not empty, the API requires it.
func newSite(t testing.TB, w *model.World, token string) http.Handler {
	t.Helper()
	state := &fixedState{w}
	s, err := webui.New(webui.Config{
		State:    state,
		Monitor:  newBusyMonitor(w),
		UserName: func(*http.Request) string { return "user" },
		UpdateSessions: func(_ context.Context, change func(*model.Tx)) error {
			tx := state.world.Begin(model.Env{})
			change(tx)
			state.world = tx.Commit(0)
			return nil
		},
		Log: slog.New(slog.DiscardHandler),
		Now: func() time.Time { return time.Unix(0, 0) },
		API: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path != "/v1/nodes" || r.URL.Query().Get("limit") == "":
				w.WriteHeader(http.StatusTeapot)
			case token != "" && r.Header.Get("Authorization") != "Bearer "+token:
				w.WriteHeader(http.StatusUnauthorized)
			}
		}),
	})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func get(h http.Handler, path string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
	return w
}

func TestPagesAndAPI(t *testing.T) {
	h := newSite(t, model.NewWorld(), "")
	for path, want := range map[string]int{
		"/":              200,
		"/v1/nodes":      http.StatusTeapot,
		"/metrics":       http.StatusTeapot,
		"/health":        http.StatusTeapot,
		"/nosuch":        http.StatusTeapot,
		"/web/style.css": 200,
		"/web/nosuch":    404,
		"/web/no/such":   404,
	} {
		if got := get(h, path).Code; got != want {
			t.Errorf("GET %s: status = %d, want %d", path, got, want)
		}
	}
	page := get(h, "/")
	if csp := page.Header().Get("Content-Security-Policy"); !strings.Contains(csp, "default-src 'none'") ||
		strings.Contains(csp, "unsafe") {
		t.Errorf("Content-Security-Policy = %q", csp)
	}
	if !strings.Contains(page.Body.String(), "Get started") {
		t.Errorf("the overview of an empty cluster has no setup steps: %s", page.Body)
	}
}

// TestLogin checks that pages reveal nothing to a user whom the API rejects, and that form input survives the
// login.
func TestLogin(t *testing.T) {
	h := newSite(t, model.NewWorld(), "secret")
	post := func(path string, form url.Values, cookies ...*http.Cookie) *httptest.ResponseRecorder {
		r := httptest.NewRequest(http.MethodPost, path, strings.NewReader(form.Encode()))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		for _, c := range cookies {
			r.AddCookie(c)
		}
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		return w
	}
	for _, path := range []string{"/", "/volumes", "/web/events", "/settings", "/web/no/such", "/web/x/style.css"} {
		if got := get(h, path); got.Code != http.StatusUnauthorized ||
			strings.Contains(got.Body.String(), "Get started") {
			t.Errorf("GET %s: status = %d: %s", path, got.Code, got.Body)
		}
	}
	denied := post("/do/add-node", url.Values{"name": {"n1"}, "address": {"10.0.0.1"}, "step": {"do"}}).Body.String()
	const next = "/do/add-node?address=10.0.0.1&name=n1"
	if !strings.Contains(html.UnescapeString(denied), next) {
		t.Errorf("the form input was lost: %s", denied)
	}
	if got := post("/web/login", url.Values{"token": {"guess"}, "next": {next}}); got.Code != http.StatusUnauthorized ||
		len(got.Result().Cookies()) > 0 {
		t.Errorf("a wrong token was accepted: status = %d", got.Code)
	}
	got := post("/web/login", url.Values{"token": {"secret"}, "next": {next}})
	if got.Code != http.StatusSeeOther || got.Header().Get("Location") != next {
		t.Fatalf("login: status = %d: %s", got.Code, got.Body)
	}
	c := got.Result().Cookies()[0]
	if !c.HttpOnly || c.SameSite != http.SameSiteStrictMode {
		t.Errorf("the cookie is not HttpOnly and SameSite=Strict: %v", c)
	}
	for _, external := range []string{"//evil.example", `/\evil.example`, "/\t/evil.example"} {
		if to := post("/web/login", url.Values{
			"token": {"secret"},
			"next":  {external},
		}).Header().Get("Location"); to != "/" {
			t.Errorf("the login redirects to %q", to)
		}
	}
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	r.AddCookie(c)
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	if w.Code != http.StatusOK || strings.Contains(w.Body.String(), "secret") {
		t.Errorf("after the login: status = %d: %s", w.Code, w.Body)
	}
}

// TestLoginPageIsNoErrorPage checks that a first visit shows the form, and neither the API's error nor links that
// need a login.
func TestLoginPageIsNoErrorPage(t *testing.T) {
	body := get(newSite(t, model.NewWorld(), "secret"), "/").Body.String()
	if !strings.Contains(body, "<title>Log in") || !strings.Contains(body, `name="token"`) {
		t.Errorf("there is no login form: %s", body)
	}
	for _, unwanted := range []string{"notice bad", "notice attention", "<nav"} {
		if strings.Contains(body, unwanted) {
			t.Errorf("the page contains %q: %s", unwanted, body)
		}
	}
}

// TestLargeLoginFormIsRejected covers the login form, which is read before the user is authenticated.
func TestLargeLoginFormIsRejected(t *testing.T) {
	h := newSite(t, model.NewWorld(), "secret")
	for length, want := range map[int]int{10: http.StatusUnauthorized, 100 << 10: http.StatusBadRequest} {
		r := httptest.NewRequest(http.MethodPost, "/web/login", strings.NewReader("token="+strings.Repeat("a", length)))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("form of %d bytes: status = %d, want %d", length, w.Code, want)
		}
	}
}

// TestReadOnlyUser checks that a read-only user sees the actions but cannot start them.
func TestReadOnlyUser(t *testing.T) {
	api := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	h, err := webui.New(webui.Config{
		State:      fixedState{model.NewWorld()},
		API:        api,
		Log:        slog.New(slog.DiscardHandler),
		Now:        time.Now,
		IsReadOnly: func(r *http.Request) bool { return r.Header.Get("Authorization") == "" },
	})
	if err != nil {
		t.Fatal(err)
	}
	if body := get(h, "/nodes").Body.String(); strings.Contains(body, `href="/do/`) ||
		!strings.Contains(body, "Add node") || !strings.Contains(body, "You have read-only access") {
		t.Errorf("a read-only user is offered actions, or the read-only notice is missing: %s", body)
	}
	r := httptest.NewRequest(http.MethodGet, "/nodes", nil)
	r.Header.Set("Authorization", "Bearer operator")
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	if !strings.Contains(w.Body.String(), `href="/do/add-node"`) {
		t.Errorf("a logged-in operator is still read-only: %s", w.Body)
	}
}

// TestConcurrentPlansKeepOrder checks that the plans of many volumes, which are requested concurrently, are
// shown in order.
func TestConcurrentPlansKeepOrder(t *testing.T) {
	api := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = json.NewEncoder(w).
			Encode(v1.Plan{Changes: []v1.PlanChange{{
				Action: v1.PlanActionDestroy,
				Object: "resource-definition",
				Name:   path.Base(r.URL.Path),
			}}})
	})
	h, err := webui.New(webui.Config{
		State: fixedState{model.NewWorld()},
		API:   api,
		Log:   slog.New(slog.DiscardHandler),
		Now:   time.Now,
	})
	if err != nil {
		t.Fatal(err)
	}
	form, want := url.Values{}, ""
	for i := range 30 {
		name := fmt.Sprintf("vm-%02d", i)
		form.Add("volume", name)
		want += name + " "
	}
	got := ""
	for _, m := range regexp.MustCompile(`<b>(vm-\d+)</b>`).
		FindAllStringSubmatch(get(h, "/do/delete-volume?"+form.Encode()).Body.String(), -1) {
		got += m[1] + " "
	}
	if got != want {
		t.Errorf("the plan lists %s", got)
	}
}

// TestUntrustedTextIsEscaped checks that markup is escaped and that characters that hide or reorder text are
// replaced.
func TestUntrustedTextIsEscaped(t *testing.T) {
	const hostile = "<img src=x>\x1b[2J\u202egnp.exe"
	tx := model.NewWorld().Begin(model.Env{})
	tx.PutGroup(&model.Group{Name: "safe", Description: hostile})
	h := newSite(t, tx.Commit(1), "")
	for _, path := range []string{"/groups", "/search?q=" + url.QueryEscape(hostile),
		"/volumes/" + url.PathEscape(hostile), "/do/grow?volume=" + url.QueryEscape(hostile)} {
		body := get(h, path).Body.String()
		unescaped := strings.Contains(body, "<img") || strings.ContainsAny(body, "\x1b\u202e")
		if unescaped || !strings.Contains(body, "&lt;img src=x&gt;\ufffd[2J\ufffdgnp.exe") {
			t.Errorf("%s: %s", path, body)
		}
	}
}

func TestVolumePageShowsEncryptedConnections(t *testing.T) {
	tx := model.NewWorld().Begin(model.Env{})
	tx.PutNode(&model.Node{Name: "n1"})
	tx.SetNodeStatus(&model.NodeStatus{Node: "n1", State: model.ConnOnline})
	tx.PutDefinition(&model.Definition{Name: "db"})
	tx.PutResource(&model.Resource{Definition: "db", Node: "n1"})
	tx.SetResourceStatus(&model.ResourceStatus{Definition: "db", Node: "n1", DRBD: &link.DRBDReport{
		Links: []link.DRBDLink{{Peer: "n2", State: "Connected", TLS: true}, {Peer: "n3", State: "Connected"}}}})
	body := get(newSite(t, tx.Commit(1), ""), "/volumes/db").Body.String()
	for _, want := range []string{"TLS 1/2", "n2</td><td>Connected</td><td>TLS", "n3</td><td>Connected</td><td>none"} {
		if !strings.Contains(body, want) {
			t.Errorf("the page does not contain %q: %s", want, body)
		}
	}
}
