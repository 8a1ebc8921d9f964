package web_test

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/web/fixture"
)

func wantNoText(t *testing.T, page, text string) {
	t.Helper()
	if strings.Contains(page, text) {
		t.Errorf("the page contains %q: %s", text, page)
	}
}

// wantRefusal posts to the API, and expects an error that contains text and no secret.
func wantRefusal(t *testing.T, s *fixture.Fixture, path string, body any, text string) {
	t.Helper()
	data, _ := json.Marshal(body)
	r, got := httptest.NewRequest(http.MethodPost, path, bytes.NewReader(data)), httptest.NewRecorder()
	r.Header.Set("Content-Type", "application/json")
	s.Controller().API().ServeHTTP(got, r)
	if got.Code < http.StatusBadRequest {
		t.Errorf("%s accepts %s", path, data)
	}
	wantText(t, got.Body.String(), text)
	wantNoText(t, got.Body.String(), "sesame")
}

func TestEmptyListOfGroupsCreatesNoToken(t *testing.T) {
	s := fixture.New(t, "n1")
	defer s.Close()
	before := s.World().Tokens.Len()
	wantText(t, submitForm(t, s, "/do/add-token", "description", "a", "role", "operator", "groups", " , "),
		"This names no resource group.")
	for _, role := range []string{"operator", ""} {
		for _, groups := range [][]string{{}, {""}, {" , "}} {
			wantRefusal(t, s, "/v1/controller/auth/token",
				map[string]any{"description": "a", "role": role, "resource_groups": groups}, "group")
		}
	}
	if s.World().Tokens.Len() != before {
		t.Error("a token was created")
	}
}

func TestPasswordInAddressIsNotRepeated(t *testing.T) {
	s := fixture.New(t, "n1")
	defer s.Close()
	s.CreateRemote()
	for _, address := range []string{"http://u:sesame@host", "u:a/sesame@host", "http://host/?token=sesame"} {
		pages := submitForm(t, s, "/do/edit-bucket?remote=offsite", "endpoint", address) +
			submitForm(t, s, "/do/add-bucket", "name", "other", "endpoint", address, "bucket", "b", "region", "r",
				"key", "k", "secret", "s")
		wantText(t, pages, "contains a user name or a password")
		wantNoText(t, pages, "sesame")
		wantRefusal(t, s, "/v1/remotes/linstor", map[string]any{"remote_name": "other", "url": address},
			"contains a user name or a password")
		wantRefusal(t, s, "/v1/remotes/ebs", map[string]any{"remote_name": "other", "endpoint": address,
			"availability_zone": "eu-1a", "access_key": "k", "secret_key": "s"}, "contains a user name or a password")
	}
}

func TestHostWithNetworkPrefixIsRefused(t *testing.T) {
	s := fixture.New(t, "n1")
	defer s.Close()
	s.CreateGroup("three", 1)
	page := submitForm(t, s, "/do/add-export", exportInput("files", "clients", "10.0.0.5/24")...)
	wantText(t, page, "admits the whole network 10.0.0.0/24")
}

func TestRestoreChoosesNodeWithThePool(t *testing.T) { synctest.Test(t, restoreChoosesNodeWithThePool) }

func restoreChoosesNodeWithThePool(t *testing.T) {
	s := fixture.New(t, "n1", "n2")
	defer s.Close()
	for p := range s.World().Pools.Under("n1") {
		if !p.Diskless() {
			s.Must("DELETE", "/v1/nodes/n1/storage-pools/"+p.Name, nil)
		}
	}
	s.CreateGroup("one", 1)
	s.Spawn("one", 1<<20, "web")
	s.CreateRemote()
	s.Must("POST", "/v1/remotes/offsite/backups", v1.BackupCreate{RscName: "web"})
	awaitTransfers(s)
	wantText(t, submitForm(t, s, "/do/restore-backup", "source", "web", "name", "copy"), succeeded)
}

func TestVolumeForms(t *testing.T) { synctest.Test(t, volumeForms) }

func volumeForms(t *testing.T) {
	s := fixture.New(t, "n1", "n2")
	defer s.Close()
	page := func(path string) string { return visit(s, "GET", path, nil).Body.String() }
	s.CreateGroup("one", 1)
	wantText(t, submitForm(t, s, "/do/spawn", "name", "web", "size", "1G", "group", "one"), succeeded,
		"holdfast volume create web 1GiB --group one")
	wantText(t, submitForm(t, s, "/do/grow?volume=web", "size", "+1G"), succeeded, "holdfast volume resize web 2GiB")
	s.AwaitState("web", health.StateHealthy)
	wantText(t, page("/volumes/web"), "/do/move-replica")
	wantText(t, submitForm(t, s, "/do/move-replica?volume=web&node="+s.DiskfulNodes("web")[0]), succeeded,
		"holdfast volume move web --from")

	s.Must("POST", "/v1/resource-groups/one/spawn", v1.ResourceGroupSpawn{ResourceDefinitionName: "plain",
		VolumeSizes: []int64{1 << 20}, SelectFilter: &v1.AutoSelectFilter{LayerStack: []string{"STORAGE"}}})
	wantNoText(t, page("/volumes/plain"), "/do/move-replica")
	wantText(t, submitForm(t, s, "/do/clone?volume=plain", "name", "copy"), "holdfast volume clone plain copy")
	s.Must("PUT", "/v1/nodes/n1", v1.NodeModify{OverrideProps: map[string]string{v1.PropSimulated: "true"}})
	wantText(t, page("/nodes"), `n1</a> <small class="muted">simulated`, "n2</a></td>", "would be unavailable")

	s.Must("POST", "/v1/resource-definitions/plain/snapshots", v1.Snapshot{Name: "first"})
	wantNoText(t, submitForm(t, s, "/do/delete-volume?volume=plain", "confirm", "plain"), succeeded)
	wantText(t, submitForm(t, s, "/do/delete-volume?volume=plain", "confirm", "plain", "snapshots", "delete"),
		succeeded, "holdfast volume delete plain --with-snapshots")
	s.Await("the deletion", func(w *model.World) bool { _, exists := w.Definitions.Get("plain"); return !exists })

	const trash = `href="/storage#trash"`
	wantText(t, submitForm(t, s, "/do/delete-volume?volume=web", "confirm", "web"), trash, "holdfast volume delete web")
	wantText(t, page("/volumes"), trash)
	wantText(t, page("/storage"), `id="trash"`)
}
