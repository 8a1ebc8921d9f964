package web_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/web/fixture"
)

// confirmed posts a form for its plan, and once more to have it done.
func confirmed(t *testing.T, s *fixture.Scene, path string, form url.Values) string {
	t.Helper()
	plan := visit(s, "POST", path, form).Body.String()
	m := inputs.FindStringSubmatch(plan)
	if m == nil {
		t.Fatalf("%s shows no plan: %s", path, plan)
	}
	form.Set("step", "do")
	form.Set("print", m[1])
	return visit(s, "POST", path, form).Body.String()
}

// TestManyAtOnce: one plan tells what happens to all volumes that were selected; what cannot be
// done is left out, and said.
func TestManyAtOnce(t *testing.T) {
	s := fixture.New(t, "n1")
	defer s.Close()
	s.Group("one", 1)
	s.Spawn("one", 1<<20, "web", "mail", "db")
	s.Must("POST", "/v1/resource-definitions/db/snapshots", v1.Snapshot{Name: "kept"})
	confirmed(t, s, "/do/grow", url.Values{"volume": {"web", "mail"}, "size": {"2G"}})
	for name, want := range map[string]int64{"web": 2 << 20, "mail": 2 << 20, "db": 1 << 20} {
		if d, _ := s.World().Definitions.Get(name); d.Volumes[0].SizeKiB != want {
			t.Errorf("%s has %d KiB, want %d", name, d.Volumes[0].SizeKiB, want)
		}
	}
	all := url.Values{"volume": {"web", "db"}, "confirm": {"delete"}}
	if plan := visit(s, "POST", "/do/delete-volume", all).Body.String(); !strings.Contains(plan, "This is left out") || !strings.Contains(plan, "db&#39; has snapshots") {
		t.Errorf("the plan does not say what is left out: %s", plan)
	}
	confirmed(t, s, "/do/delete-volume", all)
	if d, ok := s.World().Definitions.Get("web"); ok && d.Deleting == nil {
		t.Error("web was not deleted")
	}
	if d, ok := s.World().Definitions.Get("db"); !ok || d.Deleting != nil {
		t.Error("db was deleted, though it has a snapshot")
	}
}

// TestTwoPeople: who changes what somebody else has changed meanwhile is told of it first.
func TestTwoPeople(t *testing.T) {
	s := fixture.New(t, "n1")
	defer s.Close()
	s.Group("one", 1)
	s.Spawn("one", 1<<20, "web")
	form := url.Values{"on": {"volume"}, "volume": {"web"}, "key": {"Aux/team"}, "value": {"blue"}}
	plan := visit(s, "POST", "/do/set-property", form).Body.String()
	print, seen := inputs.FindStringSubmatch(plan), revision.FindStringSubmatch(plan)
	if print == nil || seen == nil {
		t.Fatalf("there is no plan: %s", plan)
	}
	s.Must("PUT", "/v1/resource-definitions/web", v1.ResourceDefinitionModify{OverrideProps: map[string]string{"Aux/team": "red"}})
	form["step"], form["print"], form["seen"] = []string{"do"}, print[1:], seen[1:]
	team := func() string {
		d, _ := s.World().Definitions.Get("web")
		return d.Props["Aux/team"]
	}
	again := visit(s, "POST", "/do/set-property", form).Body.String()
	if !strings.Contains(again, "Since you opened this page") || team() != "red" {
		t.Fatalf("the change of another person was written over, the team is %q: %s", team(), again)
	}
	form["print"], form["seen"] = inputs.FindStringSubmatch(again)[1:], revision.FindStringSubmatch(again)[1:]
	if visit(s, "POST", "/do/set-property", form); team() != "blue" {
		t.Errorf("after it was seen the change is not made: the team is %q", team())
	}
}

// TestSecretsAreTried: a passphrase is in no page, not even in that of its refusal.
func TestSecretsAreTried(t *testing.T) {
	s := fixture.New(t, "n1")
	defer s.Close()
	slip := visit(s, "POST", "/do/first-passphrase", url.Values{"new": {"open sesame"}, "again": {"open sesamy"}, "step": {"do"}}).Body.String()
	if s.World().Crypt() != nil || !strings.Contains(slip, "The two differ") || strings.Contains(slip, "sesam") {
		t.Fatalf("a passphrase with a typing error was taken, or is shown: %s", slip)
	}
	first := visit(s, "POST", "/do/first-passphrase", url.Values{"new": {"open sesame"}, "again": {"open sesame"}, "step": {"do"}})
	if first.Code != http.StatusOK || s.World().Crypt() == nil {
		t.Fatalf("the passphrase was not set, %d: %s", first.Code, first.Body)
	}
	wrong := visit(s, "POST", "/do/change-passphrase", url.Values{"old": {"open barley"}, "new": {"shut sesame"}, "again": {"shut sesame"}, "step": {"do"}})
	if body := wrong.Body.String(); wrong.Code != http.StatusConflict || strings.Contains(body, "barley") || strings.Contains(body, "sesame") {
		t.Errorf("a wrong passphrase is answered %d: %s", wrong.Code, body)
	}
}

// TestGroupForeseen: the plan of a group's new policy says which volumes will not follow it.
func TestGroupForeseen(t *testing.T) {
	s := fixture.New(t, "n1", "n2")
	defer s.Close()
	s.Group("pair", 2)
	s.Spawn("pair", 1<<20, "web")
	for _, n := range []string{"n1", "n2"} {
		s.Must("PUT", "/v1/nodes/"+n, v1.NodeModify{OverrideProps: map[string]string{"Aux/rack": "a"}})
	}
	form := url.Values{"group": {"pair"}, "copies": {"2"}, "pool": {"pool"}, "apart": {"Aux/rack"}}
	if plan := visit(s, "POST", "/do/change-group", form).Body.String(); !strings.Contains(plan, "web has a copy that the group would then place elsewhere") {
		t.Errorf("the plan does not name the volume: %s", plan)
	}
	confirmed(t, s, "/do/change-group", form)
	if list := visit(s, "GET", "/volumes?group=pair&state=astray", nil).Body.String(); !strings.Contains(list, "2 replicas on nodes with Aux/rack=a") {
		t.Errorf("the list does not say why the volume does not follow its group: %s", list)
	}
}
