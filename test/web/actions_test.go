package web_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/web/fixture"
)

// submitConfirmed posts a form to get its plan, and then posts it again to execute the plan.
func submitConfirmed(t *testing.T, s *fixture.Fixture, path string, form url.Values) string {
	t.Helper()
	plan := visit(s, "POST", path, form).Body.String()
	m := planHashPattern.FindStringSubmatch(plan)
	if m == nil {
		t.Fatalf("%s shows no plan: %s", path, plan)
	}
	form.Set("step", "do")
	form.Set("plan_hash", m[1])
	return visit(s, "POST", path, form).Body.String()
}

// TestBulkActions checks that one plan covers all selected volumes, and that it skips and reports the volumes
// for which the action would fail.
func TestBulkActions(t *testing.T) {
	s := fixture.New(t, "n1")
	defer s.Close()
	s.CreateGroup("one", 1)
	s.Spawn("one", 1<<20, "web", "mail", "db")
	s.Must("POST", "/v1/resource-definitions/db/snapshots", v1.Snapshot{Name: "kept"})
	submitConfirmed(t, s, "/do/grow", url.Values{"volume": {"web", "mail"}, "size": {"2G"}})
	for name, want := range map[string]int64{"web": 2 << 20, "mail": 2 << 20, "db": 1 << 20} {
		if d, _ := s.World().Definitions.Get(name); d.Volumes[0].SizeKiB != want {
			t.Errorf("%s has %d KiB, want %d", name, d.Volumes[0].SizeKiB, want)
		}
	}
	form := url.Values{"volume": {"web", "db"}, "confirm": {"delete"}}
	if plan := visit(s, "POST", "/do/delete-volume", form).Body.String(); !strings.Contains(plan,
		"These objects are skipped") || !strings.Contains(plan, "db&#39; has snapshots") {
		t.Errorf("the plan does not list the skipped volume: %s", plan)
	}
	submitConfirmed(t, s, "/do/delete-volume", form)
	if d, ok := s.World().Definitions.Get("web"); ok && d.Deleting == nil {
		t.Error("web was not deleted")
	}
	if d, ok := s.World().Definitions.Get("db"); !ok || d.Deleting != nil {
		t.Error("db was deleted although it has a snapshot")
	}
}

// TestConcurrentChange checks that a user is warned before overwriting a concurrent change by another user.
func TestConcurrentChange(t *testing.T) {
	s := fixture.New(t, "n1")
	defer s.Close()
	s.CreateGroup("one", 1)
	s.Spawn("one", 1<<20, "web")
	form := url.Values{"on": {"volume"}, "volume": {"web"}, "key": {"Aux/team"}, "value": {"blue"}}
	plan := visit(s, "POST", "/do/set-property", form).Body.String()
	hash, rev := planHashPattern.FindStringSubmatch(plan), revisionPattern.FindStringSubmatch(plan)
	if hash == nil || rev == nil {
		t.Fatalf("the page has no plan: %s", plan)
	}
	s.Must("PUT", "/v1/resource-definitions/web",
		v1.ResourceDefinitionModify{OverrideProps: map[string]string{"Aux/team": "red"}})
	form["step"], form["plan_hash"], form["revision"] = []string{"do"}, hash[1:], rev[1:]
	team := func() string {
		d, _ := s.World().Definitions.Get("web")
		return d.Props["Aux/team"]
	}
	again := visit(s, "POST", "/do/set-property", form).Body.String()
	if !strings.Contains(again, "Changes since you opened this page") || team() != "red" {
		t.Fatalf("the concurrent change was overwritten, team = %q: %s", team(), again)
	}
	form["plan_hash"], form["revision"] = planHashPattern.FindStringSubmatch(again)[1:],
		revisionPattern.FindStringSubmatch(again)[1:]
	if visit(s, "POST", "/do/set-property", form); team() != "blue" {
		t.Errorf("the change was not applied after the warning: team = %q", team())
	}
}

// TestPassphraseIsNeverShown checks that no page contains a passphrase, not even an error page.
func TestPassphraseIsNeverShown(t *testing.T) {
	s := fixture.New(t, "n1")
	defer s.Close()
	mistyped := visit(s, "POST", "/do/create-passphrase", url.Values{
		"new":   {"open sesame"},
		"again": {"open sesamy"},
		"step":  {"do"},
	}).Body.String()
	if s.World().WrappedKey() != nil || !strings.Contains(mistyped, "The passphrases do not match") ||
		strings.Contains(mistyped, "sesam") {
		t.Fatalf("a mistyped passphrase was accepted or shown: %s", mistyped)
	}
	created := visit(s, "POST", "/do/create-passphrase", url.Values{
		"new":   {"open sesame"},
		"again": {"open sesame"},
		"step":  {"do"},
	})
	if created.Code != http.StatusOK || s.World().WrappedKey() == nil {
		t.Fatalf("the passphrase was not set: status = %d: %s", created.Code, created.Body)
	}
	wrong := visit(s, "POST", "/do/change-passphrase", url.Values{
		"old":   {"open barley"},
		"new":   {"shut sesame"},
		"again": {"shut sesame"},
		"step":  {"do"},
	})
	if body := wrong.Body.String(); wrong.Code != http.StatusConflict || strings.Contains(body, "barley") ||
		strings.Contains(body, "sesame") {
		t.Errorf("wrong passphrase: status = %d: %s", wrong.Code, body)
	}
}

// TestGroupPlanWarnsOfMisplacedVolumes checks that the plan for a new group policy names the volumes that
// would violate it.
func TestGroupPlanWarnsOfMisplacedVolumes(t *testing.T) {
	s := fixture.New(t, "n1", "n2")
	defer s.Close()
	s.CreateGroup("pair", 2)
	s.Spawn("pair", 1<<20, "web")
	for _, n := range []string{"n1", "n2"} {
		s.Must("PUT", "/v1/nodes/"+n, v1.NodeModify{OverrideProps: map[string]string{"Aux/rack": "a"}})
	}
	form := url.Values{"group": {"pair"}, "replicas": {"2"}, "pool": {"pool"}, "spread": {"Aux/rack"}}
	if plan := visit(s, "POST", "/do/change-group", form).
		Body.String(); !strings.Contains(plan, "web has a replica that would violate the new policy") {
		t.Errorf("the plan does not name the volume: %s", plan)
	}
	submitConfirmed(t, s, "/do/change-group", form)
	if list := visit(s, "GET", "/volumes?group=pair&state=misplaced", nil).
		Body.String(); !strings.Contains(list, "2 replicas on nodes with Aux/rack=a") {
		t.Errorf("the list does not explain the policy violation: %s", list)
	}
}

func TestNotificationForms(t *testing.T) {
	s := fixture.New(t, "n1")
	defer s.Close()
	submitConfirmed(t, s, "/do/add-silence", url.Values{"duration": {"2d"}, "node": {"n1"}, "kind": {"pool"}})
	visit(s, "POST", "/do/add-receiver", url.Values{"step": {"do"}, "name": {"ops"}, "type": {"email"},
		"secret": {"smtp://127.0.0.1:1"}, "from": {"a@x"}, "to": {"b@x, c@x"}, "severity": {"critical"}})
	if r, ok := s.World().Receivers.Get("ops"); !ok || len(r.To) != 2 || !r.CriticalOnly {
		t.Errorf("got the receiver %+v", r)
	}
	if got := visit(s, "GET", "/activity/notifications", nil).Body.String(); !strings.Contains(got, "pool alerts on") {
		t.Errorf("the silence is missing: %s", got)
	}
}
