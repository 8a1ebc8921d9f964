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

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/web/fixture"
)

// visit loads a page as a browser without script does.
func visit(s *fixture.Scene, method, path string, form url.Values, headers ...string) *httptest.ResponseRecorder {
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
	links  = regexp.MustCompile(`(?:href|src)="([^"]*)"`)
	inputs = regexp.MustCompile(`name="print" value="([^"]*)"`)
	// revision is that of the state which a form shows.
	revision = regexp.MustCompile(`name="seen" value="([^"]*)"`)
)

// TestEveryLink follows all links from the overview of a cluster with troubles: each leads
// somewhere, and no page loads anything from outside.
func TestEveryLink(t *testing.T) {
	s := fixture.New(t, "n1", "n2", "n3")
	defer s.Close()
	s.Group("pair", 2)
	s.Spawn("pair", 1<<20, "web", "mail")
	on := s.Nodes("web")
	s.Split("web", on[0], on[1])
	seen, todo := map[string]bool{}, []string{"/", "/settings", "/search?q=n"}
	for len(todo) > 0 {
		path := todo[0]
		todo = todo[1:]
		if seen[path] {
			continue
		}
		seen[path] = true
		got := visit(s, "GET", path, nil)
		if got.Code != http.StatusOK {
			t.Errorf("%s answered %d: %s", path, got.Code, got.Body)
		}
		if !strings.HasPrefix(got.Header().Get("Content-Type"), "text/html") {
			continue
		}
		here, err := url.Parse(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range links.FindAllStringSubmatch(got.Body.String(), -1) {
			to, err := here.Parse(html.UnescapeString(m[1]))
			if err != nil || to.Host != "" {
				t.Errorf("%s leads to %q", path, m[1])
				continue
			}
			to.Fragment = ""
			todo = append(todo, to.String())
		}
	}
	for _, want := range []string{"/volumes/web", "/nodes/n1", "/do/grow?volume=web", "/protection/exports", "/activity/sos", "/do/heal?volume=web&survivor=" + on[0]} {
		if !seen[want] {
			t.Errorf("no link leads to %s", want)
		}
	}
}

// TestPlanFirst: a change is made only by who has seen what it does now.
func TestPlanFirst(t *testing.T) {
	s := fixture.New(t, "n1", "n2")
	defer s.Close()
	s.Group("pair", 2)
	s.Spawn("pair", 1<<20, "web")
	size := func() int64 {
		d, _ := s.World().Definitions.Get("web")
		return d.Volumes[0].SizeKiB
	}
	form := url.Values{"volume": {"web"}, "size": {"2G"}}
	plan := visit(s, "POST", "/do/grow", form).Body.String()
	for _, want := range []string{"What will happen", "linstor volume-definition set-size web 0 2GiB"} {
		if !strings.Contains(plan, want) {
			t.Errorf("the plan lacks %q: %s", want, plan)
		}
	}
	m := inputs.FindStringSubmatch(plan)
	if m == nil || size() != 1<<20 {
		t.Fatalf("the plan has no print, or something was changed by it: %d KiB", size())
	}
	form.Set("step", "do")
	form.Set("print", "of another plan")
	if got := visit(s, "POST", "/do/grow", form).Body.String(); !strings.Contains(got, "the plan is another one now") || size() != 1<<20 {
		t.Errorf("a plan that was not shown was carried out: %s", got)
	}
	form.Set("print", m[1])
	if got := visit(s, "POST", "/do/grow", form, "Sec-Fetch-Site", "cross-site"); got.Code != http.StatusForbidden || size() != 1<<20 {
		t.Errorf("a foreign page could change something: %d", got.Code)
	}
	if got := visit(s, "POST", "/do/grow", form).Body.String(); strings.Contains(got, "Nothing was changed") || size() != 2<<20 {
		t.Errorf("the change was not made: %s", got)
	}
	if got := visit(s, "POST", "/do/grow", form).Body.String(); !strings.Contains(got, "the plan is another one now") {
		t.Errorf("loading the page again repeats the change: %s", got)
	}
}

// TestDeletionIsTyped: data goes only after its name was typed.
func TestDeletionIsTyped(t *testing.T) {
	s := fixture.New(t, "n1")
	defer s.Close()
	s.Group("one", 1)
	s.Spawn("one", 1<<20, "web")
	form := url.Values{"volume": {"web"}}
	m := inputs.FindStringSubmatch(visit(s, "GET", "/do/delete-volume?volume=web", nil).Body.String())
	if m == nil {
		t.Fatal("there is no plan")
	}
	form.Set("print", m[1])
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
		t.Error("the volume is still there")
	}
}

// TestRefusal: what the API refuses is told with cause and correction, and what was typed
// stays.
func TestRefusal(t *testing.T) {
	s := fixture.New(t, "n1")
	defer s.Close()
	s.Group("pair", 2)
	got := visit(s, "POST", "/do/spawn", url.Values{"name": {`a"><script>alert(1)</script>`}, "size": {"1G"}, "group": {"pair"}})
	body := got.Body.String()
	if strings.Contains(body, "<script>alert") || !strings.Contains(body, `value="a&#34;&gt;&lt;script&gt;alert(1)&lt;/script&gt;"`) {
		t.Errorf("what was typed is lost or became markup: %s", body)
	}
	if got.Code != http.StatusConflict || !strings.Contains(body, "Nothing was changed") {
		t.Errorf("answered %d: %s", got.Code, body)
	}
	if body := visit(s, "POST", "/do/spawn", url.Values{"name": {"web"}, "size": {"much"}, "group": {"pair"}}).Body.String(); !strings.Contains(body, "is not a size") {
		t.Errorf("a wrong size is not told beside its field: %s", body)
	}
}

// TestStatus: the API's list is the one of the page.
func TestStatus(t *testing.T) {
	s := fixture.New(t, "n1", "n2")
	defer s.Close()
	s.Group("pair", 2)
	s.Spawn("pair", 1<<20, "web")
	s.Split("web", "n1", "n2")
	var st v1.ClusterStatus
	if err := json.Unmarshal(visit(s, "GET", "/v1/status", nil).Body.Bytes(), &st); err != nil || len(st.Alerts) == 0 {
		t.Fatalf("status %+v, %v", st, err)
	}
	page := html.UnescapeString(visit(s, "GET", "/", nil).Body.String())
	for _, n := range st.Alerts {
		if !strings.Contains(page, n.Message) {
			t.Errorf("the page does not say %q", n.Message)
		}
	}
}
