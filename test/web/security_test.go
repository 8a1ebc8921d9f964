package web_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// TestCraftedLinks checks that a crafted link cannot trick a form into planning a different change, for
// example by putting slashes into a name.
func TestCraftedLinks(t *testing.T) {
	s := clusterWithVolume(t, 1, "n1")
	defer s.Close()
	for _, path := range []string{"/do/maintain?node=n1/evacuate/", "/do/delete-node?node=n1/lost/",
		"/do/delete-group?group=/",
		"/do/delete-volume?volume=web/resources/n1/", "/do/delete-volume?volume=web/",
		"/do/delete-snapshot?volume=web&snapshot=..", "/do/remove-replica?volume=web"} {
		got := visit(s, "POST", path, nil)
		if body := got.Body.String(); strings.Contains(body, `class="effects"`) ||
			(!strings.Contains(body, "Nothing was changed") && !strings.Contains(body, "No changes")) {
			t.Errorf("%s: status = %d: %s", path, got.Code, body)
		}
	}
	if status, body := s.Call("DELETE", "/v1/resource-definitions/web%2Fresources%2Fn1%2F?dry_run=true",
		nil); strings.Contains(string(body), "destroy") {
		t.Errorf("the API interpreted a name as a path: status = %d: %s", status, body)
	}
}

// TestDataLossRequiresConfirmation checks that a snapshot and the last replica are deleted only after the
// user has typed the name, and that the overview then shows the changes and the resulting state.
func TestDataLossRequiresConfirmation(t *testing.T) {
	s := clusterWithVolume(t, 1, "n1")
	defer s.Close()
	s.Must("POST", "/v1/resource-definitions/web/snapshots", v1.Snapshot{Name: "kept"})
	for _, c := range []struct {
		path, name string
		form       url.Values
		isDeleted  func(*model.World) bool
	}{
		{"/do/delete-snapshot", "kept", url.Values{"volume": {"web"}, "snapshot": {"kept"}}, func(w *model.World) bool {
			return w.Snapshots.Len() == 0
		}},
		{"/do/remove-replica", "web", url.Values{"volume": {"web"}, "node": {"n1"}}, func(w *model.World) bool {
			return w.Resources.Len() == 0
		}},
	} {
		if page := submitConfirmed(t, s, c.path, c.form); !strings.Contains(page, "Type "+c.name+" to confirm.") {
			t.Fatalf("%s does not ask for confirmation: %s", c.path, page)
		}
		c.form.Del("step")
		c.form.Set("confirm", c.name)
		submitConfirmed(t, s, c.path, c.form)
		s.Await(c.path+" has completed", c.isDeleted)
	}
	if page := visit(s, "GET", "/", nil).Body.String(); !strings.Contains(page, "is in the trash") {
		t.Errorf("the overview does not point to the trash: %s", page)
	}
	s.Must("DELETE", "/v1/trash/web", nil)
	page := visit(s, "GET", "/", nil).Body.String()
	for _, want := range []string{"1 of 1 volume is unavailable.", "The data is lost",
		"volume <b>web</b> created", "snapshot <b>kept of web</b> deleted", "replica <b>web on n1</b> deleted"} {
		if !strings.Contains(page, want) {
			t.Errorf("the overview does not contain %q: %s", want, page)
		}
	}
}

// TestRoles checks that the web UI allows a token only what the API allows it, even if the form has the plan
// hash from a more privileged user.
func TestRoles(t *testing.T) {
	s := clusterWithVolume(t, 1, "n1")
	defer s.Close()
	s.CreateGroup("shop", 1)
	tokens := map[string]string{}
	for user, body := range map[string]map[string]any{
		"reader": {"role": "reader"},
		"tenant": {"role": "operator", "resource_groups": []string{"shop"}},
	} {
		body["description"] = "<img src=x> " + user
		for _, rc := range s.Must("POST", "/v1/controller/auth/token", body) {
			tokens[user] += rc.ObjRefs["token"]
		}
	}
	form := url.Values{"volume": {"web"}, "confirm": {"web"}, "step": {"do"}}
	form["plan_hash"] = planHashPattern.FindStringSubmatch(visit(s, "GET", "/do/delete-volume?volume=web", nil).
		Body.String())[1:]
	s.Must("POST", "/v1/controller/properties",
		v1.ControllerPropsModify{OverrideProps: map[string]string{"Auth/TokenAuthenticationEnabled": "true"}})
	for _, path := range []string{"/", "/search?q=web", "/web/events", "/activity/sos", "/settings/metrics",
		"/do/delete-volume?volume=web"} {
		if got := visit(s, "GET", path, nil); got.Code != http.StatusUnauthorized {
			t.Errorf("%s without a token: status = %d", path, got.Code)
		}
	}
	for user, token := range tokens {
		session := visit(s, "POST", "/web/login", url.Values{"token": {token}}).Result().Cookies()[0]
		cookie := []string{"Cookie", session.Name + "=" + session.Value}
		got := visit(s, "POST", "/do/delete-volume", form, cookie...)
		d, _ := s.World().Definitions.Get("web")
		deleted := d == nil || d.Deleting != nil
		if deleted || got.Code != http.StatusConflict || strings.Contains(got.Body.String(), "<img") {
			t.Fatalf("delete as %s: status = %d: %s", user, got.Code, got.Body)
		}
		if got := visit(s, "POST", "/do/add-token", url.Values{"description": {"mine"}, "role": {"administrator"}},
			cookie...); got.Code != http.StatusConflict || planHashPattern.MatchString(got.Body.String()) {
			t.Errorf("new token as %s: status = %d: %s", user, got.Code, got.Body)
		}
		if got := visit(s, "GET", "/activity/sos", nil, cookie...); got.Code != http.StatusForbidden {
			t.Errorf("SOS report: status = %d for the %s, want 403", got.Code, user)
		}
		if page := visit(s, "GET", "/settings", nil, cookie...).Body.String(); strings.Contains(page, "Revoke") ||
			strings.Contains(page, token) || !strings.Contains(page, "Log out") {
			t.Errorf("unexpected settings page for the %s: %s", user, page)
		}
		if cookies := visit(s, "POST", "/web/logout", nil, cookie...).Result().Cookies(); len(cookies) != 1 ||
			cookies[0].MaxAge >= 0 {
			t.Errorf("cookies of the %s after logout: %v", user, cookies)
		}
	}
}

// TestLoginLink checks that a login link leaves the address bar, and does not log in without the user's consent.
func TestLoginLink(t *testing.T) {
	s := clusterWithVolume(t, 1, "n1")
	defer s.Close()
	token := ""
	for _, rc := range s.Must("POST", "/v1/controller/auth/token", map[string]any{"description": "link"}) {
		token += rc.ObjRefs["token"]
	}
	s.Must("POST", "/v1/controller/properties",
		v1.ControllerPropsModify{OverrideProps: map[string]string{"Auth/TokenAuthenticationEnabled": "true"}})
	p := openTab(t, startBrowser(t), s, "/web/login#token="+token)
	p.awaitText("The link has filled in a token")
	p.await("the removal of the token", `location.hash === "" && location.pathname === "/web/login"`)
	p.click("Log in")
	p.awaitText("Overview")
}
