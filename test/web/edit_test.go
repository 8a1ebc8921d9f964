package web_test

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/web/fixture"
)

// TestEditSchedule checks that an edit changes only what the user has changed, and never ignores an emptied field.
func TestEditSchedule(t *testing.T) {
	s := fixture.New(t, "n1")
	defer s.Close()
	s.Must("POST", "/v1/schedules", v1.Schedule{ScheduleName: "nightly", FullCron: "0 2 * * 6", IncCron: "0 2 * * 1",
		KeepLocal: new(int32(2)), KeepRemote: new(int32(5)), OnFailure: "RETRY",
		RetentionByAge: v1.RetentionByAge{KeepDaily: new(int32(7)), KeepWeekly: new(int32(4))}})
	const edit = "/do/edit-schedule?schedule=nightly"
	wantText(t, submitForm(t, s, edit), "Change at least one.")
	wantText(t, submitForm(t, s, edit, "incremental-cron", ""), "cannot be removed")
	wantText(t, submitForm(t, s, edit, "keep-remote", ""), "Keeping all backups excludes")
	wantText(t, submitForm(t, s, edit, "keep-remote", "1"), "Type nightly to confirm.")
	wantText(t, submitForm(t, s, edit, "full-cron", "0 3 * * 6"), succeeded,
		"holdfast schedule modify nightly --full-cron '0 3 * * 6'</code>")
	wantText(t, submitForm(t, s, edit, "keep-daily", "", "keep-local", "", "confirm", "nightly"), succeeded)
	got, _ := s.World().Schedules.Get("nightly")
	if got.FullCron != "0 3 * * 6" || got.IncCron != "0 2 * * 1" || *got.KeepRemote != 5 || got.KeepLocal != nil ||
		!got.RetryOnFail || !slices.Equal(got.KeepByAge.Periods(), []string{"4 weekly"}) {
		t.Errorf("the schedule is %+v", got)
	}
}

// TestEditBucket checks that an edit keeps the keys and the hidden options, and that no page shows new keys.
func TestEditBucket(t *testing.T) {
	s := fixture.New(t, "n1")
	defer s.Close()
	s.CreateRemote()
	s.Must("PUT", "/v1/remotes/s3/offsite", v1.S3Remote{RemoteLimits: v1.RemoteLimits{MaxRateKiB: new(int32(500))},
		S3Options: v1.S3Options{StorageClass: new("STANDARD_IA"), Access: new(v1.AccessWriteOnly)}})
	before, _ := s.World().Remotes.Get("offsite")
	const edit = "/do/edit-bucket?remote=offsite"
	wantText(t, submitForm(t, s, edit, "bucket", ""), "This field is required.")
	wantText(t, submitForm(t, s, edit, "region", "eu-west-1", "max-rate", ""), succeeded,
		"holdfast remote modify s3 offsite --region eu-west-1 --max-rate 0</code>")
	got, _ := s.World().Remotes.Get("offsite")
	if got.Region != "eu-west-1" || got.Options != before.Options || got.SecretKey != before.SecretKey ||
		openForm(t, s, edit).Get("max-rate") != "" {
		t.Errorf("the remote is %+v", got)
	}
	pages := submitForm(t, s, "/do/bucket-keys?remote=offsite", "key", "sesame-id", "secret", "sesame-key") +
		submitForm(t, s, "/do/add-bucket", "key", "sesame-id", "secret", "sesame-key")
	got, _ = s.World().Remotes.Get("offsite")
	if got.SecretKey == before.SecretKey || strings.Contains(pages, "sesame") {
		t.Errorf("the keys were not replaced, or were shown: %s", pages)
	}
}

// awaitTransfers waits until all transfers have ended.
func awaitTransfers(s *fixture.Fixture) {
	s.Await("the transfers have ended", func(w *model.World) bool {
		return !slices.ContainsFunc(slices.Collect(w.Transfers.All), (*model.Transfer).Active)
	})
}

// TestBrowseBucket checks that a backup can be deleted from the page of its bucket, and that a bucket that cannot be
// listed is not shown as empty.
func TestBrowseBucket(t *testing.T) { synctest.Test(t, browseBucket) }

func browseBucket(t *testing.T) {
	s := clusterWithVolume(t, 1, "n1")
	defer s.Close()
	s.CreateRemote()
	s.Must("POST", "/v1/remotes/offsite/backups", v1.BackupCreate{RscName: "web"})
	awaitTransfers(s)
	browse := func(query string) string {
		return visit(s, "GET", "/protection/remotes/offsite"+query, nil).Body.String()
	}
	wantText(t, browse("?q=mail"), "No backups match")
	m := regexp.MustCompile(`/do/delete-backup\?remote=offsite&amp;id=([^"]+)`).FindStringSubmatch(browse(""))
	if m == nil {
		t.Fatalf("the page offers no deletion: %s", browse(""))
	}
	path := "/do/delete-backup?remote=offsite&id=" + m[1]
	wantText(t, submitForm(t, s, path), "These backups would be deleted", "Type "+m[1]+" to confirm.")
	wantText(t, submitForm(t, s, path, "confirm", m[1]), succeeded)
	awaitTransfers(s)
	wantText(t, browse(""), "The bucket has no backups.")
	s.StopController()
	s.StartController() // The keys of the remote are now locked.
	wantText(t, browse(""), "The bucket could not be listed.")
}

// TestNewToken checks that a token has the selected role, and that only the response to its creation shows it.
func TestNewToken(t *testing.T) {
	s := clusterWithVolume(t, 1, "n1")
	defer s.Close()
	s.CreateGroup("shop", 1)
	wantText(t, submitForm(t, s, "/do/add-token", "description", "shop", "role", ""), "This field is required.")
	form := openForm(t, s, "/do/add-token", "description", "shop", "role", "operator", "groups", "shop")
	plan := visit(s, "POST", "/do/add-token", form).Body.String()
	form["step"], form["plan_hash"] = []string{"do"}, planHashPattern.FindStringSubmatch(plan)[1:]
	got := visit(s, "POST", "/do/add-token", form)
	m := regexp.MustCompile(`<code class="command">([^<]+)</code></p><p><b>Copy`).FindStringSubmatch(got.Body.String())
	if m == nil || got.Header().Get("Cache-Control") != "no-store" {
		t.Fatalf("the token is missing or may be cached: %v %s", got.Header(), got.Body)
	}
	if !slices.ContainsFunc(slices.Collect(s.World().Tokens.All), func(token *model.Token) bool {
		return token.Hash == model.HashToken(m[1]) && token.Role == "operator" && len(token.Groups) == 1
	}) {
		t.Error("the token that is shown is not that of an operator of the group")
	}
	others := plan + visit(s, "GET", "/settings", nil).Body.String() + visit(s, "GET", "/activity", nil).Body.String()
	if wantText(t, others, "operator of shop"); strings.Contains(others, m[1]) {
		t.Error("another page shows the token")
	}
	visit(s, "POST", "/do/add-token", form)
	if page := visit(s, "GET", "/settings", nil).Body.String(); strings.Count(page, "operator of shop") != 1 {
		t.Error("reloading the page has created another token")
	}
}

func TestCommonSettings(t *testing.T) {
	s := clusterWithVolume(t, 1, "n1")
	defer s.Close()
	s.Must("PUT", "/v1/resource-definitions/web", v1.ResourceDefinitionModify{OverrideProps: map[string]string{
		"Aux/team": "blue", "AutoSnapshot/Keep": "3", "Holdfast/DeleteProtection": "yes"}})
	const edit = "/do/edit-settings?on=volume&volume=web"
	if got := openForm(t, s, edit); got.Get("delete-protection") != "true" || got.Has("evict") {
		t.Errorf("the form is %v", got)
	}
	before, _ := s.World().Definitions.Get("web")
	want := maps.Clone(before.Props)
	want["Holdfast/Backup/RPOMinutes"] = "90"
	delete(want, "AutoSnapshot/Keep")
	wantText(t, submitForm(t, s, edit, "rpo-minutes", "soon"), "Nothing was changed")
	wantText(t, submitForm(t, s, edit, "rpo-minutes", "90", "snapshot-keep", ""), succeeded)
	if d, _ := s.World().Definitions.Get("web"); !maps.Equal(d.Props, want) {
		t.Errorf("the properties are %v, want %v", d.Props, want)
	}
	wantText(t, submitForm(t, s, "/do/edit-settings?on=controller", "evict", "false", "cluster-name", "lab",
		"rebalance", "true", "trash-hours", "48", "snapshot-minutes", "60", "rebuild-minutes", "5"), succeeded)
	wantText(t, submitForm(t, s, "/do/edit-settings?on=node&node=n1", "evict-minutes", "5"), succeeded, "not set (off)")
	wantText(t, visit(s, "GET", edit, nil).Body.String(), "If empty: 48.")
}

func TestEncryptedGroup(t *testing.T) {
	s := fixture.New(t, "n1")
	defer s.Close()
	wantText(t, submitForm(t, s, "/do/add-group", "name", "vault", "replicas", "1", "encryption", "luks"), succeeded,
		"until you set or enter the master passphrase")
	wantText(t, submitForm(t, s, "/do/change-group?group=vault", "pool", "pool"), succeeded)
	if g, _ := s.World().Groups.Get("vault"); !slices.Contains(g.Filter.LayerStack, "LUKS") {
		t.Errorf("the layers are %v", g.Filter.LayerStack)
	}
	wantText(t, visit(s, "GET", "/groups", nil).Body.String(), "1 replica, encrypted")
}

func TestPaths(t *testing.T) {
	s := fixture.New(t, "n1", "n2")
	defer s.Close()
	s.Must("POST", "/v1/nodes/n2/net-interfaces", v1.NetInterface{Name: "fast", Address: "10.1.0.2"})
	for _, name := range []string{"path", "path2"} {
		wantText(t, submitForm(t, s, "/do/add-path?node=n2", "path", name, "interface", "fast"), succeeded)
	}
	wantText(t, visit(s, "GET", "/nodes/n1", nil).Body.String(), "<b>path</b>: default ↔ fast")
	wantText(t, visit(s, "GET", "/nodes/n2", nil).Body.String(), "<b>path</b>: fast ↔ default")
	wantText(t, visit(s, "GET", "/do/delete-path?node=n1&peer=n2&path=/", nil).Body.String(), "Nothing was changed")
	wantText(t, submitForm(t, s, "/do/delete-path?node=n1&peer=n2&path=path"), succeeded)
	if c, _ := s.World().NodeConns.Get("n1", "n2"); len(c.Props) != 2 || c.Props["Paths/path2/n2"] != "fast" {
		t.Errorf("the properties are %v", c.Props)
	}
}

func TestJoinAndLoseNode(t *testing.T) {
	s := fixture.New(t, "n1")
	defer s.Close()
	wantText(t, submitForm(t, s, "/do/add-node", "name", "n2", "address", "10.0.0.2"), succeeded)
	wantText(t, visit(s, "GET", "/nodes/n2", nil).Body.String(), "/do/join-token?node=n2", "/do/lost?node=n2")
	if pages := submitForm(t, s, "/do/join-token?node=n2"); strings.Count(pages, "holdfast-satellite join ") != 1 {
		t.Errorf("the token is not shown exactly once: %s", pages)
	}
	wantText(t, submitForm(t, s, "/do/lost?node=n2"), "Type n2 to confirm.")
	wantText(t, submitForm(t, s, "/do/lost?node=n2", "confirm", "n2"), succeeded)
	s.Await("the node is gone", func(w *model.World) bool { return w.Nodes.Len() == 1 })
}
