package api

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
)

// sendFunc sends a request with a token.
type sendFunc = func(token, method, path, body string) response

// createToken returns a new token and the path with which it is revoked.
func createToken(sendAs sendFunc, rootToken, body string) (token, path string) {
	r := sendAs(rootToken, "POST", "/v1/controller/auth/token", body)
	r.wantStatus(http.StatusCreated)
	refs := r.firstEntry().ObjRefs
	return refs["token"], "/v1/controller/auth/token/" + refs["id"]
}

// TestTenantProperties checks that every request with properties applies the allow-list.
func TestTenantPortsAndSecrets(t *testing.T) {
	runWithTokenAuth(t, func(_ *env, sendAs sendFunc, rootToken string) {
		tenant, _ := createToken(sendAs, rootToken, `{"description":"t","resource_groups":["grp"]}`)
		const path, definition = "/v1/resource-definitions", `,"resource_definition":{"name":"db",` +
			`"resource_group_name":"grp","layer_data":[{"type":"DRBD"},{"type":"STORAGE"}]}}`
		sendAs(tenant, "POST", path, `{"drbd_port":22`+definition).wantStatus(http.StatusForbidden)
		sendAs(tenant, "POST", path, `{"drbd_port":7500`+definition).wantStatus(http.StatusCreated)
		sendAs(rootToken, "PUT", path+"/db", `{"override_props":{"DrbdOptions/Net/shared-secret":"guessed"}}`).
			wantStatus(http.StatusOK)
		r := sendAs(tenant, "GET", path+"?props=DrbdOptions/Net/shared-secret%3Dguessed", "")
		if strings.Contains(string(r.body), `"db"`) {
			t.Errorf("the filter confirms a secret: %s", r.body)
		}
	})
}

func TestTenantProperties(t *testing.T) {
	runWithTokenAuth(t, func(_ *env, sendAs sendFunc, rootToken string) {
		tenant, _ := createToken(sendAs, rootToken, `{"description":"t","resource_groups":["grp"]}`)
		sendAs(tenant, "POST", "/v1/resource-groups/grp/spawn", `{"resource_definition_name":"db",`+
			`"volume_sizes":[4096],"resource_definition_props":{"Aux/a":"b"}}`).wantStatus(http.StatusCreated)
		const db, props = "/v1/resource-definitions/db", `{"/sys/fs/blkio_throttle_write":"0"}`
		const override = `{"override_props":` + props + `}`
		for _, request := range [][3]string{
			{"POST", "/v1/resource-groups/grp/spawn", `{"resource_definition_props":` + props + `}`},
			{"POST", "/v1/resource-definitions", `{"resource_definition":{"props":` + props + `}}`},
			{"POST", "/v1/actions/snapshot/multi", `{"snapshots":[{"snapshot_definition_props":` + props + `}]}`},
			{"PUT", db, override},
			{"PUT", db + "?dry_run=true", override},
			{"PUT", db, `{"delete_props":["sys/fs/blkio_throttle_write"]}`},
			{"PUT", db, `{"delete_namespaces":["DrbdOptions"]}`},
			{"POST", db + "/clone", override},
			{"POST", db + "/resources", `[{"resource":{"props":` + props + `}}]`},
			{"POST", db + "/resources/n1", `{"resource":{"props":` + props + `}}`},
			{"PUT", db + "/resources/n1", override},
			{"PUT", db + "/resources/n1/volumes/0", override},
			{"PUT", db + "/resource-connections/n1/n2", override},
			{"POST", db + "/volume-definitions", `{"volume_definition":{"props":` + props + `}}`},
			{"PUT", db + "/volume-definitions/0", override},
			{"POST", db + "/snapshots", `{"snapshot_definition_props":` + props + `}`},
			{"PUT", db + "/snapshots/s", override},
		} {
			sendAs(tenant, request[0], request[1], request[2]).
				wantError(http.StatusForbidden, v1.FailAccessDeniedCommand, "for property")
		}
		// Properties that an administrator has set do not get in the way.
		sendAs(rootToken, "PUT", db, `{"override_props":{"AutoSnapshot/Keep":"3"}}`).wantStatus(http.StatusOK)
		sendAs(tenant, "PUT", db, `{"override_props":{"FileSystem/Type":"xfs"},"delete_namespaces":["Aux"]}`).
			wantStatus(http.StatusOK)
		sendAs(tenant, "POST", db+"/clone", `{"name":"copy","node":"n1"}`).wantStatus(http.StatusCreated)
	})
}

func TestUserDataIsBounded(t *testing.T) {
	run(t, 0, func(e *env) {
		props := func(prefix string, count, bytes int) string {
			var entries []string
			for i := range count {
				entries = append(entries, fmt.Sprintf(`"Aux/%s%d":%q`, prefix, i, strings.Repeat("x", bytes)))
			}
			return `{"override_props":{` + strings.Join(entries, ",") + "}}"
		}
		const group, store = "/v1/resource-groups/grp", "/v1/key-value-store/kv"
		for _, tt := range []struct{ path, body, problem string }{
			{group, props("a", 100, 4000), "at most 262144 bytes"},
			{group, props("a", 1025, 1), "too many properties"},
			{group, props("a", 20, 4000), ""},
			{group, props("b", 20, 4000), "too large"},
			{group, `{"description":"` + strings.Repeat("x", 70_000) + `"}`, "'description' is too long"},
			{store, props("a", 5, 1<<20), ""},
			{store, props("b", 3, 1<<20), "is full"},
			{store, props("a", 5, 1), ""},
		} {
			r := e.send("PUT", tt.path, tt.body)
			if (r.status == http.StatusOK) != (tt.problem == "") || !strings.Contains(string(r.body), tt.problem) {
				t.Errorf("%s with %d bytes returned %d, want %q: %.300s",
					tt.path, len(tt.body), r.status, tt.problem, r.body)
			}
		}
	})
}

// TestAnonymousUploadsBlockNoUser stalls large uploads to an endpoint that needs no credentials.
func TestAnonymousUploadsBlockNoUser(t *testing.T) {
	runWithTokenAuth(t, func(e *env, sendAs sendFunc, rootToken string) {
		large := strings.Repeat(" ", 100_000)
		stalled, end := io.Pipe()
		defer end.Close()
		for range 8 {
			go e.Controller().API().ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost,
				"/v1/internal/backups/requestShip", io.MultiReader(strings.NewReader(large), stalled)))
		}
		synctest.Wait()
		start := time.Now()
		sendAs(rootToken, "PUT", "/v1/key-value-store/kv", `{"override_props":{"a":"`+large+`"}}`).
			wantStatus(http.StatusOK)
		if !time.Now().Equal(start) { // simulated time
			t.Error("the request had to wait")
		}
	})
}

// openRequest starts a request, and returns its response and a function that reports whether it has ended.
func (e *env) openRequest(method, path, body string, headers ...string) (*httptest.ResponseRecorder, func() bool) {
	r := httptest.NewRequestWithContext(e.t.Context(), method, path, strings.NewReader(body))
	for i := 0; i+1 < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	var ended atomic.Bool
	go func() {
		e.Controller().API().ServeHTTP(w, r)
		ended.Store(true)
	}()
	synctest.Wait()
	return w, func() bool {
		time.Sleep(2 * time.Second) // simulated time, because the web UI combines events
		return ended.Load()
	}
}

// TestInvalidTokenEndsIdleRequests checks that requests end although nothing else happens.
func TestInvalidTokenEndsIdleRequests(t *testing.T) {
	runWithTokenAuth(t, func(e *env, sendAs sendFunc, rootToken string) {
		for _, path := range []string{"/v1/events/nodes", "/api/v2/events", "/web/events?about=node/n1"} {
			token, tokenPath := createToken(sendAs, rootToken, `{"description":"a"}`)
			_, hasEnded := e.openRequest("GET", path, "", "Authorization", "Bearer "+token)
			_, other := createToken(sendAs, rootToken, `{"description":"b"}`)
			if sendAs(rootToken, "DELETE", other, ""); hasEnded() {
				t.Errorf("%s ended with another token", path)
			}
			if sendAs(rootToken, "DELETE", tokenPath, ""); !hasEnded() {
				t.Errorf("%s outlived its token", path)
			}
		}
		token, _ := createToken(sendAs, rootToken, `{"description":"c"}`)
		if _, err := e.Controller().Engine().Do(e.t.Context(), "test", func(tx *model.Tx) error {
			stored, _ := tx.TokenByHash(model.HashToken(token))
			expiring := *stored
			expiring.Expires = new(tx.Now.Add(time.Second))
			tx.PutToken(&expiring)
			return nil
		}); err != nil {
			t.Fatal(err)
		}
		w, hasEnded := e.openRequest("GET", "/v1/events/audit", "", "Authorization", "Bearer "+token)
		if !hasEnded() || w.Code != http.StatusOK {
			t.Error("a stream outlived the expiry of its token")
		}
	})
}

// TestRevocationEndsWaits checks that requests stop waiting for a node, and do not report success for an
// operation that has not ended.
func TestRevocationEndsWaits(t *testing.T) {
	var hangs atomic.Bool
	var release chan struct{}
	runWithTokenAuth(t, func(e *env, sendAs sendFunc, rootToken string) {
		const spawn = "/v1/resource-groups/grp/spawn"
		sendAs(rootToken, "POST", spawn, `{"resource_definition_name":"db","volume_sizes":[4096]}`).
			wantStatus(http.StatusCreated)
		token, tokenPath := createToken(sendAs, rootToken, `{"description":"a"}`)
		hangs.Store(true)
		defer close(release)
		snapshot, snapshotEnded := e.openRequest("POST", "/v1/resource-definitions/db/snapshots", `{"name":"snap"}`,
			"Authorization", "Bearer "+token)
		_, spawnEnded := e.openRequest("POST", spawn, `{"resource_definition_name":"new","volume_sizes":[4096]}`,
			"Authorization", "Bearer "+token)
		if snapshotEnded() || spawnEnded() {
			t.Fatal("a request does not wait for the node")
		}
		sendAs(rootToken, "DELETE", tokenPath, "").wantStatus(http.StatusOK)
		if !snapshotEnded() || !spawnEnded() {
			t.Fatal("a request outlived its token")
		}
		if snapshot.Code != http.StatusUnauthorized {
			t.Errorf("the snapshot returned %d: %s", snapshot.Code, snapshot.Body)
		}
	}, func(e *env) {
		release = make(chan struct{})
		e.WrapHost = func(_ *cluster.Node, h hostio.Host) hostio.Host {
			return &hangingHost{Host: h, hangs: &hangs, release: release}
		}
	})
}

func TestWebSessions(t *testing.T) {
	runWithTokenAuth(t, func(e *env, sendAs sendFunc, rootToken string) {
		token, tokenPath := createToken(sendAs, rootToken, `{"description":"browser"}`)
		logIn := func() string {
			w, _ := e.openRequest("POST", "/web/login", "token="+token,
				"Content-Type", "application/x-www-form-urlencoded")
			cookie, _, _ := strings.Cut(w.Header().Get("Set-Cookie"), ";")
			return cookie
		}
		expect := func(name, cookie string, status int) {
			t.Helper()
			if got := e.send("GET", "http://localhost/", "", "Cookie", cookie).status; got != status {
				t.Errorf("%s: status = %d, want %d", name, got, status)
			}
		}
		first, second := logIn(), logIn()
		name, value, _ := strings.Cut(first, "=")
		if strings.Contains(value, token) {
			t.Error("the cookie contains the token")
		}
		sendAs(value, "GET", "/v1/nodes", "").wantStatus(http.StatusUnauthorized)
		expect("token as a cookie", name+"="+token, http.StatusUnauthorized)
		id, _, _ := strings.Cut(first, ".")
		_, sealed, _ := strings.Cut(second, ".")
		expect("content of another session", id+"."+sealed, http.StatusUnauthorized)

		e.StopController()
		e.StartController()
		expect("after a restart", first, http.StatusOK)
		_, hasEnded := e.openRequest("GET", "/web/events?about=node/none", "", "Cookie", first)
		if e.send("POST", "/web/logout", "", "Cookie", first); !hasEnded() {
			t.Error("the stream outlived the session")
		}
		expect("after the logout", first, http.StatusUnauthorized)
		expect("other session", second, http.StatusOK)

		for range 40 {
			first = logIn()
		}
		if n := e.World().WebSessions.Len(); n != 32 {
			t.Errorf("one user has %d sessions", n)
		}
		expect("oldest session", second, http.StatusUnauthorized)
		expect("newest session", first, http.StatusOK)
		sendAs(rootToken, "DELETE", tokenPath, "").wantStatus(http.StatusOK)
		expect("after the revocation", first, http.StatusUnauthorized)
	})
}

// TestTenantCannotLeaveSafeguards checks that a change of group neither ends the protection nor bypasses the trash.
func TestTenantCannotLeaveSafeguards(t *testing.T) {
	for key, value := range map[string]string{"Holdfast/DeleteProtection": "true",
		"Holdfast/TrashRetentionHours": "720"} {
		runWithTokenAuth(t, func(e *env, sendAs sendFunc, root string) {
			const db = "/v1/resource-definitions/db"
			sendAs(root, "POST", "/v1/resource-groups", `{"name":"test"}`).wantStatus(http.StatusCreated)
			sendAs(root, "PUT", "/v1/resource-groups/grp", `{"override_props":{"`+key+`":"`+value+`"}}`).
				wantStatus(http.StatusOK)
			tenant, _ := createToken(sendAs, root, `{"description":"t","resource_groups":["grp","test"]}`)
			sendAs(tenant, "POST", "/v1/resource-groups/grp/spawn",
				`{"resource_definition_name":"db","volume_sizes":[4096]}`).wantStatus(http.StatusCreated)
			sendAs(tenant, "PUT", db, `{"resource_group":"test"}`).
				wantError(http.StatusForbidden, v1.FailAccessDeniedCommand, "Permission denied")
			sendAs(tenant, "DELETE", db, "")
			if images, _ := e.Node("n1").Machine.Glob(t.Context(), "/pool/*.img"); len(images) != 1 {
				t.Errorf("despite %s, the pool holds %v", key, images)
			}
		})
	}
}
