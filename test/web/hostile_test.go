package web_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// TestLinksOfStrangers: a link cannot have a form plan another change than the one it is about.
func TestLinksOfStrangers(t *testing.T) {
	s := withVolume(t, 1, "n1")
	defer s.Close()
	for _, path := range []string{"/do/maintain?node=n1/evacuate/", "/do/delete-node?node=n1/lost/", "/do/delete-group?group=/",
		"/do/delete-volume?volume=web/resources/n1/", "/do/delete-volume?volume=web/", "/do/delete-snapshot?volume=web&snapshot=..", "/do/remove-replica?volume=web"} {
		got := visit(s, "POST", path, nil)
		if body := got.Body.String(); strings.Contains(body, `class="effects"`) || !strings.Contains(body, "Nothing was changed") && !strings.Contains(body, "Nothing changes") {
			t.Errorf("%s answered %d: %s", path, got.Code, body)
		}
	}
	if status, body := s.Call("DELETE", "/v1/resource-definitions/web%2Fresources%2Fn1%2F?dry_run=true", nil); strings.Contains(string(body), "destroy") {
		t.Errorf("the API took a name for a path, %d: %s", status, body)
	}
}

// TestLossIsTyped: the last copy and a snapshot go only after a name was typed, and the overview
// then says what was done and what is left.
func TestLossIsTyped(t *testing.T) {
	s := withVolume(t, 1, "n1")
	defer s.Close()
	s.Must("POST", "/v1/resource-definitions/web/snapshots", v1.Snapshot{Name: "kept"})
	for _, c := range []struct {
		path, name string
		form       url.Values
		gone       func(*model.World) bool
	}{
		{"/do/delete-snapshot", "kept", url.Values{"volume": {"web"}, "snapshot": {"kept"}}, func(w *model.World) bool { return w.Snapshots.Len() == 0 }},
		{"/do/remove-replica", "web", url.Values{"volume": {"web"}, "node": {"n1"}}, func(w *model.World) bool { return w.Resources.Len() == 0 }},
	} {
		if page := confirmed(t, s, c.path, c.form); !strings.Contains(page, "Type "+c.name+" to go on.") {
			t.Fatalf("%s asks for no name: %s", c.path, page)
		}
		c.form.Del("step")
		c.form.Set("confirm", c.name)
		confirmed(t, s, c.path, c.form)
		s.Await(c.path+" is done", c.gone)
	}
	page := visit(s, "GET", "/", nil).Body.String()
	for _, want := range []string{"1 of 1 volume cannot be used.", "The data is lost",
		"volume <b>web</b> created", "snapshot <b>kept of web</b> deleted", "replica <b>web on n1</b> deleted"} {
		if !strings.Contains(page, want) {
			t.Errorf("the overview does not say %q: %s", want, page)
		}
	}
}

// TestRoles: pages let a token do what the API lets it do, also with the plan of somebody who may.
func TestRoles(t *testing.T) {
	s := withVolume(t, 1, "n1")
	defer s.Close()
	s.Group("shop", 1)
	tokens := map[string]string{}
	for who, body := range map[string]map[string]any{"reader": {"role": "reader"}, "tenant": {"role": "operator", "resource_groups": []string{"shop"}}} {
		body["description"] = "<img src=x> " + who
		for _, rc := range s.Must("POST", "/v1/controller/auth/token", body) {
			tokens[who] += rc.ObjRefs["token"]
		}
	}
	form := url.Values{"volume": {"web"}, "confirm": {"web"}, "step": {"do"}}
	form["print"] = inputs.FindStringSubmatch(visit(s, "GET", "/do/delete-volume?volume=web", nil).Body.String())[1:]
	s.Must("POST", "/v1/controller/properties", v1.ControllerPropsModify{OverrideProps: map[string]string{"Auth/TokenAuthenticationEnabled": "true"}})
	for _, path := range []string{"/", "/search?q=web", "/web/events", "/activity/sos", "/settings/metrics", "/do/delete-volume?volume=web"} {
		if got := visit(s, "GET", path, nil); got.Code != http.StatusUnauthorized {
			t.Errorf("without a token %s answers %d", path, got.Code)
		}
	}
	for who, token := range tokens {
		cookie := []string{"Cookie", "holdfast-token=" + token}
		got := visit(s, "POST", "/do/delete-volume", form, cookie...)
		if d, _ := s.World().Definitions.Get("web"); d == nil || d.Deleting != nil || got.Code != http.StatusConflict || strings.Contains(got.Body.String(), "<img") {
			t.Fatalf("the %s was answered %d: %s", who, got.Code, got.Body)
		}
		if got := visit(s, "GET", "/activity/sos", nil, cookie...); got.Code != http.StatusForbidden {
			t.Errorf("the report for support is answered %d to the %s", got.Code, who)
		}
		if page := visit(s, "GET", "/settings", nil, cookie...).Body.String(); strings.Contains(page, "Revoke") || strings.Contains(page, token) || !strings.Contains(page, "Log out") {
			t.Errorf("the settings of the %s: %s", who, page)
		}
		if left := visit(s, "POST", "/web/logout", nil, cookie...).Result().Cookies(); len(left) != 1 || left[0].MaxAge >= 0 {
			t.Errorf("after logging out the %s has %v", who, left)
		}
	}
}
