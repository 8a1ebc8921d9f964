package web_test

import (
	"encoding/json"
	"html"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/web/fixture"
)

// visit loads a page as a browser without JavaScript does.
func visit(s *fixture.Fixture, method, path string, form url.Values, headers ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, path, strings.NewReader(form.Encode()))
	if form != nil {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	for i := 0; i+1 < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	s.Controller().API().ServeHTTP(w, r)
	return w
}

var (
	linkPattern     = regexp.MustCompile(`(?:href|src)="([^"]*)"`)
	planHashPattern = regexp.MustCompile(`name="plan_hash" value="([^"]*)"`)
	// revisionPattern matches the revision of the state that a form shows.
	revisionPattern = regexp.MustCompile(`name="revision" value="([^"]*)"`)
)

// TestEveryLink follows all links from the overview of a cluster with alerts. Every link must work, and no
// page may refer to another host.
func TestEveryLink(t *testing.T) {
	s := fixture.New(t, "n1", "n2", "n3")
	defer s.Close()
	s.CreateGroup("pair", 2)
	s.Spawn("pair", 1<<20, "web", "mail")
	nodes := s.DiskfulNodes("web")
	s.CauseSplitBrain("web", nodes[0], nodes[1])
	seen, queue := map[string]bool{}, []string{"/", "/settings", "/search?q=n"}
	for len(queue) > 0 {
		path := queue[0]
		queue = queue[1:]
		if seen[path] {
			continue
		}
		seen[path] = true
		got := visit(s, "GET", path, nil)
		if got.Code != http.StatusOK {
			t.Errorf("%s: status = %d: %s", path, got.Code, got.Body)
		}
		if !strings.HasPrefix(got.Header().Get("Content-Type"), "text/html") {
			continue
		}
		base, err := url.Parse(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range linkPattern.FindAllStringSubmatch(got.Body.String(), -1) {
			if strings.HasPrefix(m[1], v1.RunbookURL("")) {
				seen[m[1]] = true // the only link that may leave the controller
				continue
			}
			to, err := base.Parse(html.UnescapeString(m[1]))
			if err != nil || to.Host != "" {
				t.Errorf("%s links to %q", path, m[1])
				continue
			}
			to.Fragment = ""
			queue = append(queue, to.String())
		}
	}
	for _, want := range []string{"/volumes/web", "/nodes/n1", "/do/grow?volume=web", "/exports",
		"/activity/sos", "/do/heal?volume=web&survivor=" + nodes[0], v1.RunbookURL(v1.AlertStandAlone)} {
		if !seen[want] {
			t.Errorf("no page links to %s", want)
		}
	}
}

// TestChangeRequiresCurrentPlan checks that a change is applied only if the user has seen its current plan.
func TestChangeRequiresCurrentPlan(t *testing.T) {
	s := fixture.New(t, "n1", "n2")
	defer s.Close()
	s.CreateGroup("pair", 2)
	s.Spawn("pair", 1<<20, "web")
	size := func() int64 {
		d, _ := s.World().Definitions.Get("web")
		return d.Volumes[0].SizeKiB
	}
	form := url.Values{"volume": {"web"}, "size": {"2G"}}
	plan := visit(s, "POST", "/do/grow", form).Body.String()
	for _, want := range []string{"Planned changes", "holdfast volume resize web 2GiB"} {
		if !strings.Contains(plan, want) {
			t.Errorf("the plan does not contain %q: %s", want, plan)
		}
	}
	m := planHashPattern.FindStringSubmatch(plan)
	if m == nil || size() != 1<<20 {
		t.Fatalf("the plan has no hash, or planning changed the size: %d KiB", size())
	}
	form.Set("step", "do")
	form.Set("plan_hash", "hash of another plan")
	if got := visit(s, "POST", "/do/grow", form).Body.String(); !strings.Contains(got, "the plan has changed") ||
		size() != 1<<20 {
		t.Errorf("a plan that was not shown was executed: %s", got)
	}
	form.Set("plan_hash", m[1])
	if got := visit(s, "POST", "/do/grow", form, "Sec-Fetch-Site", "cross-site"); got.Code != http.StatusForbidden ||
		size() != 1<<20 {
		t.Errorf("a cross-origin request was not rejected: status = %d", got.Code)
	}
	if got := visit(s, "POST", "/do/grow", form).Body.String(); strings.Contains(got, "Nothing was changed") ||
		size() != 2<<20 {
		t.Errorf("the change was not applied: %s", got)
	}
	if got := visit(s, "POST", "/do/grow", form).Body.String(); !strings.Contains(got, "the plan has changed") {
		t.Errorf("reloading the page repeats the change: %s", got)
	}
}

// TestDeletionRequiresConfirmation checks that a volume is deleted only after its exact name has been typed.
func TestDeletionRequiresConfirmation(t *testing.T) {
	s := fixture.New(t, "n1")
	defer s.Close()
	s.CreateGroup("one", 1)
	s.Spawn("one", 1<<20, "web")
	form := url.Values{"volume": {"web"}}
	m := planHashPattern.FindStringSubmatch(visit(s, "GET", "/do/delete-volume?volume=web", nil).Body.String())
	if m == nil {
		t.Fatal("the page has no plan")
	}
	form.Set("plan_hash", m[1])
	form.Set("step", "do")
	for _, typed := range []string{"", "Web"} {
		form.Set("confirm", typed)
		visit(s, "POST", "/do/delete-volume", form)
		if d, ok := s.World().Definitions.Get("web"); !ok || d.Deleting != nil {
			t.Fatalf("the volume was deleted after %q was typed", typed)
		}
	}
	form.Set("confirm", "web")
	visit(s, "POST", "/do/delete-volume", form)
	if d, ok := s.World().Definitions.Get("web"); ok && d.Deleting == nil {
		t.Error("the volume was not deleted")
	}
}

// TestErrorKeepsInput checks that an API error is shown and that the form input is kept and escaped.
func TestErrorKeepsInput(t *testing.T) {
	s := fixture.New(t, "n1")
	defer s.Close()
	s.CreateGroup("pair", 2)
	got := visit(s, "POST", "/do/spawn", url.Values{
		"name":  {`a"><script>alert(1)</script>`},
		"size":  {"1G"},
		"group": {"pair"},
	})
	body := got.Body.String()
	if strings.Contains(body, "<script>alert") ||
		!strings.Contains(body, `value="a&#34;&gt;&lt;script&gt;alert(1)&lt;/script&gt;"`) {
		t.Errorf("the input was lost or not escaped: %s", body)
	}
	if got.Code != http.StatusConflict || !strings.Contains(body, "Nothing was changed") {
		t.Errorf("status = %d: %s", got.Code, body)
	}
	if body := visit(s, "POST", "/do/spawn", url.Values{
		"name":  {"web"},
		"size":  {"much"},
		"group": {"pair"},
	}).Body.String(); !strings.Contains(body, "is not a size") {
		t.Errorf("the page does not report the invalid size: %s", body)
	}
}

// TestOverviewShowsAllAlerts checks that the overview shows the same alerts as the API.
func TestOverviewShowsAllAlerts(t *testing.T) {
	s := fixture.New(t, "n1", "n2")
	defer s.Close()
	s.CreateGroup("pair", 2)
	s.Spawn("pair", 1<<20, "web")
	s.CauseSplitBrain("web", "n1", "n2")
	var st v1.ClusterStatus
	if err := json.Unmarshal(visit(s, "GET", "/v1/status", nil).Body.Bytes(), &st); err != nil || len(st.Alerts) == 0 {
		t.Fatalf("status %+v, %v", st, err)
	}
	page := html.UnescapeString(visit(s, "GET", "/", nil).Body.String())
	for _, n := range st.Alerts {
		if !strings.Contains(page, n.Message) {
			t.Errorf("the page does not contain %q", n.Message)
		}
	}
}
