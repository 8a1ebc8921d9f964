package api

import (
	"context"
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/authz"
)

// TestEveryCallSaysWhoMayMakeIt guards the table of package access: a new call must not be
// forgotten there, nor one stay that is gone.
func TestEveryCallSaysWhoMayMakeIt(t *testing.T) {
	run(t, 0, func(e *env) {
		calls := e.Controller().Endpoints()
		known := authz.Routes()
		for _, c := range calls {
			if !slices.Contains(known, c) {
				t.Errorf("%s has no row in internal/controller/api/authz/routes.go; say there who may make it", c)
			}
		}
		for _, k := range known {
			if !slices.Contains(calls, k) {
				t.Errorf("%s has a row in internal/controller/api/authz/routes.go, but is no call", k)
			}
		}
	})
}

// guarded is a cluster that asks for tokens; as makes a call with one.
func guarded(t *testing.T, test func(e *env, as func(token, method, path, body string) reply, root string)) {
	t.Helper()
	run(t, 2, func(e *env) {
		root := e.ok("POST", "/v1/controller/auth/initialize-token-auth", `{}`).first().ObjRefs["token"]
		test(e, func(token, method, path, body string) reply {
			return e.send(method, path, body, "Authorization", "Bearer "+token)
		}, root)
	})
}

func TestWithoutATokenNothingIsToldOrChanged(t *testing.T) {
	guarded(t, func(e *env, as func(token, method, path, body string) reply, root string) {
		for _, call := range e.Controller().Endpoints() {
			method, path, _ := strings.Cut(call, " ")
			want := http.StatusUnauthorized
			if authz.IsPublic(call) {
				want = http.StatusOK
			}
			if strings.Contains(path, "/internal/backups/request") {
				// LINSTOR's controllers have no credentials. What they are asked for instead has a
				// test in test/cluster.
				if status, body := e.Call(method, path, map[string]string{}); status < 400 && !strings.HasSuffix(path, "Done") {
					t.Errorf("%s answers anybody: %s", call, body)
				}
				continue
			}
			path = strings.NewReplacer("{", "", "...}", "", "}", "").Replace(path)
			for _, headers := range [][]string{nil, {"Authorization", "Bearer wrong"}, {"Authorization", "Basic cm9vdDpyb290"}} {
				r := e.send(method, path, "", headers...)
				r.wantStatus(want)
				if want != http.StatusOK && (r.header.Get("WWW-Authenticate") == "" || !strings.Contains(string(r.body), "linstor token create")) {
					t.Errorf("%s does not say how to go on: %v %s", call, r.header, r.body)
				}
			}
		}
		as(root, "GET", "/v1/nodes", "").wantStatus(http.StatusOK)
		// Pages are for those whom the API answers; others are asked for a token.
		if r := e.send("GET", "/", ""); r.status != http.StatusUnauthorized || !strings.Contains(string(r.body), "/web/login") {
			t.Errorf("the page answers %d %s", r.status, r.body)
		}
		e.send("GET", "/web/events", "").wantStatus(http.StatusUnauthorized)
		e.send("GET", "/", "", "Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte("token:"+root))).wantStatus(http.StatusOK)
	})
}

func TestTokensHaveRoles(t *testing.T) {
	guarded(t, func(e *env, as func(token, method, path, body string) reply, root string) {
		make := func(body string) string {
			r := as(root, "POST", "/v1/controller/auth/token", body)
			r.wantStatus(http.StatusCreated)
			return r.first().ObjRefs["token"]
		}
		for _, g := range []string{"web", "db"} {
			as(root, "POST", "/v1/resource-groups", `{"name":"`+g+`","select_filter":{"place_count":1,"layer_stack":["STORAGE"]}}`).wantStatus(http.StatusCreated)
		}
		spawn := func(name string) string { return `{"resource_definition_name":"` + name + `","volume_sizes":[65536]}` }
		as(root, "POST", "/v1/resource-groups/db/spawn", spawn("theirs")).wantStatus(http.StatusCreated)
		reader, tenant, operator := make(`{"description":"r","role":"reader"}`), make(`{"description":"t","resource_groups":["WEB"]}`), make(`{"description":"o","role":"operator"}`)
		provisioner, pools := make(`{"description":"p","role":"provisioner"}`), make(`{"description":"c","role":"pool-creator"}`)
		const pool = `{"storage_pool_name":"more","provider_kind":"DISKLESS"}`
		tests := []struct {
			who, method, path, body string
			want                    int
		}{
			{reader, "GET", "/v1/view/resources", "", 200},
			{reader, "POST", "/v1/resource-groups/web/spawn", spawn("no"), 403},
			{reader, "GET", "/v1/key-value-store", "", 403},
			{reader, "GET", "/v1/files?content=false", "", 200},
			{reader, "GET", "/v1/files?content=true", "", 403},
			{tenant, "POST", "/v1/resource-groups/web/spawn", spawn("mine"), 201},
			{tenant, "POST", "/v1/resource-groups/db/spawn", spawn("no"), 403},
			{tenant, "POST", "/v1/resource-definitions", `{"resource_definition":{"name":"no"}}`, 403},
			{tenant, "POST", "/v1/resource-definitions", `{"resource_definition":{"name":"no","resource_group_name":"db"}}`, 403},
			{tenant, "POST", "/v1/resource-definitions", `{"resource_definition":{"name":"also","resource_group_name":"web"}}`, 201},
			{tenant, "PUT", "/v1/resource-definitions/mine", `{"resource_group":"db"}`, 403},
			{tenant, "PUT", "/v1/resource-definitions/mine", `{"override_props":{"files/etc/x":"True"}}`, 403},
			{root, "PUT", "/v1/resource-definitions/mine", `{"override_props":{"files/etc/x":"True"}}`, 200},
			{tenant, "PUT", "/v1/resource-definitions/mine", `{"override_props":{"Aux/a":"b"}}`, 200},
			{tenant, "DELETE", "/v1/resource-definitions/theirs", "", 403},
			{tenant, "DELETE", "/v1/resource-definitions/theirs?dry_run=true", "", 403},
			{tenant, "PUT", "/v1/resource-definitions/theirs/doctor", `{}`, 403},
			{tenant, "PUT", "/v1/resource-groups/web", `{}`, 403},
			{tenant, "PUT", "/v1/nodes/n1", `{}`, 403},
			{tenant, "GET", "/v1/key-value-store", "", 403},
			{tenant, "DELETE", "/v1/resource-definitions/mine", "", 200},
			{operator, "DELETE", "/v1/resource-definitions/theirs", "", 200},
			{operator, "PUT", "/v1/nodes/n1", `{}`, 403},
			{operator, "GET", "/v1/controller/auth/token", "", 403},
			{operator, "POST", "/v1/resource-groups", `{"name":"class"}`, 403},
			{operator, "POST", "/v1/nodes/n1/storage-pools", pool, 403},
			{provisioner, "POST", "/v1/resource-groups", `{"name":"class"}`, 201},
			{provisioner, "PUT", "/v1/resource-definitions/also", `{"override_props":{"files/etc/x":"True"}}`, 403},
			{provisioner, "POST", "/v1/nodes/n1/storage-pools", pool, 403},
			{provisioner, "POST", "/v1/controller/auth/token", `{"description":"no"}`, 403},
			{pools, "POST", "/v1/nodes/n1/storage-pools", pool, 201},
			{pools, "DELETE", "/v1/nodes/n1/storage-pools/more", "", 403},
			{pools, "DELETE", "/v1/resource-definitions/also", "", 403},
		}
		for _, tt := range tests {
			as(tt.who, tt.method, tt.path, tt.body).wantStatus(tt.want)
		}
		for d := range e.World().Definitions.All {
			if d.Name == "no" {
				t.Error("what was refused is there")
			}
		}
	})
}

func TestTokensEnd(t *testing.T) {
	guarded(t, func(e *env, as func(token, method, path, body string) reply, root string) {
		at := func(body string) (text, path string) {
			rc := as(root, "POST", "/v1/controller/auth/token", body).first()
			return rc.ObjRefs["token"], "/v1/controller/auth/token/" + rc.ObjRefs["id"]
		}
		off, path := at(`{"description":"off"}`)
		as(root, "PUT", path, `{"is_active":false}`).wantStatus(200)
		as(off, "GET", "/v1/nodes", "").wantStatus(401)
		as(root, "PUT", path, `{"is_active":true}`).wantStatus(200)
		as(off, "GET", "/v1/nodes", "").wantStatus(200)
		as(root, "DELETE", path, "").wantStatus(200)
		as(off, "GET", "/v1/nodes", "").wantStatus(401)
		as(root, "PUT", path, `{"is_active":true}`).wantStatus(404)
		// Requests come from 192.0.2.1.
		elsewhere, _ := at(`{"description":"elsewhere","ip_filter":"192.0.2.2"}`)
		as(elsewhere, "GET", "/v1/nodes", "").wantStatus(401)
		here, _ := at(`{"description":"here","ip_filter":"192.0.2.1"}`)
		as(here, "GET", "/v1/nodes", "").wantStatus(200)
		as(root, "POST", "/v1/controller/auth/token", `{"description":"past","expires_at":"1999-01-02"}`).wantStatus(500)
		list := as(root, "GET", "/v1/controller/auth/token", "")
		if got := into[v1.AuthTokenListResponse](list); got.Count != 4 || got.List[1].DeletedAt == "" {
			t.Errorf("the list is %s", list.body)
		}
		for tok := range e.World().Tokens.All {
			if strings.Contains(string(list.body), tok.Hash) || slices.Contains([]string{root, off, here}, tok.Hash) {
				t.Error("a token or its hash is shown or kept")
			}
		}
	})
}

// TestChangesAreStreamed: who watches is told of every attempt to change something, by whom it was
// and how it ended, and of no secret.
func TestChangesAreStreamed(t *testing.T) {
	guarded(t, func(e *env, as func(token, method, path, body string) reply, root string) {
		ctx, hangUp := context.WithCancel(e.t.Context())
		r := httptest.NewRequestWithContext(ctx, "GET", "/v1/events/audit", nil)
		r.Header.Set("Authorization", "Bearer "+root)
		heard, done := httptest.NewRecorder(), make(chan struct{})
		go func() {
			defer close(done)
			e.Controller().API().ServeHTTP(heard, r)
		}()
		synctest.Wait()
		as(root, "POST", "/v1/encryption/passphrase", `{"new_passphrase":"hush"}`).wantStatus(http.StatusCreated)
		as("wrong", "DELETE", "/v1/nodes/n1", "").wantStatus(http.StatusUnauthorized)
		as(root, "GET", "/v1/nodes", "").wantStatus(http.StatusOK)
		synctest.Wait()
		hangUp()
		<-done
		text := heard.Body.String()
		for _, want := range []string{`"path":"/v1/encryption/passphrase"`, `"status":201`, `"role":"administrator"`, `"method":"DELETE"`, `"status":401`} {
			if !strings.Contains(text, want) {
				t.Errorf("%s is missing in %s", want, text)
			}
		}
		if strings.Contains(text, "hush") || strings.Contains(text, `"method":"GET"`) {
			t.Errorf("a secret or what changes nothing is told: %s", text)
		}
	})
}
