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

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/server"
)

// runWithTokenAuth runs a test on a cluster with token authentication enabled. It passes two things to the
// test: sendAs, which sends a request with a given token, and rootToken, the administrator's token.
func runWithTokenAuth(
	t *testing.T, test func(e *env, sendAs func(token, method, path, body string) response, rootToken string),
	prepare ...func(e *env),
) {
	t.Helper()
	run(t, 2, func(e *env) {
		rootToken := e.mustSend("POST", "/v1/controller/auth/initialize-token-auth", `{}`).firstEntry().ObjRefs["token"]
		synctest.Wait() // for the tokens of the nodes
		test(e, func(token, method, path, body string) response {
			return e.send(method, path, body, "Authorization", "Bearer "+token)
		}, rootToken)
	}, prepare...)
}

func TestRequestsWithoutTokenAreRejected(t *testing.T) {
	runWithTokenAuth(t, func(e *env, sendAs func(token, method, path, body string) response, rootToken string) {
		for _, declared := range server.Endpoints() {
			endpoint := declared.Pattern
			method, path, _ := strings.Cut(endpoint, " ")
			want := http.StatusUnauthorized
			if declared.Access == authz.Anyone {
				want = http.StatusOK
			}
			if strings.Contains(path, "/internal/backups/request") {
				// LINSTOR controllers call these endpoints without credentials, so a token is not required.
				// An empty request must still be rejected, except by the endpoints whose name ends in "Done".
				// The tests of package backup cover the checks that replace authentication.
				if status, body := e.Call(method, path, map[string]string{}); status < 400 &&
					!strings.HasSuffix(path, "Done") {
					t.Errorf("%s accepts any caller: %s", endpoint, body)
				}
				continue
			}
			path = strings.NewReplacer("{", "", "...}", "", "}", "").Replace(path)
			for _, headers := range [][]string{nil, {"Authorization", "Bearer wrong"},
				{"Authorization", "Basic cm9vdDpyb290"}} {
				r := e.send(method, path, "", headers...)
				r.wantStatus(want)
				if want != http.StatusOK &&
					(r.header.Get("WWW-Authenticate") == "" ||
						!strings.Contains(string(r.body), "holdfast token create")) {
					t.Errorf("%s does not say how to authenticate: %v %s", endpoint, r.header, r.body)
				}
			}
		}
		sendAs(rootToken, "GET", "/v1/nodes", "").wantStatus(http.StatusOK)
		// The web UI requires the same authentication as the API. Without a token, it refers to its login
		// page.
		if r := e.send("GET", "/", ""); r.status != http.StatusUnauthorized ||
			!strings.Contains(string(r.body), "/web/login") {
			t.Errorf("the web UI returned %d %s", r.status, r.body)
		}
		e.send("GET", "/web/events", "").wantStatus(http.StatusUnauthorized)
		e.send("GET", "/", "", "Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte("token:"+rootToken))).
			wantStatus(http.StatusOK)
	})
}

func TestTokensHaveRoles(t *testing.T) {
	runWithTokenAuth(t, func(e *env, sendAs func(token, method, path, body string) response, rootToken string) {
		createToken := func(body string) string {
			r := sendAs(rootToken, "POST", "/v1/controller/auth/token", body)
			r.wantStatus(http.StatusCreated)
			return r.firstEntry().ObjRefs["token"]
		}
		for _, g := range []string{"web", "db"} {
			sendAs(rootToken, "POST", "/v1/resource-groups",
				`{"name":"`+g+`","select_filter":{"place_count":1,"layer_stack":["STORAGE"]}}`).
				wantStatus(http.StatusCreated)
		}
		spawnBody := func(name string) string {
			return `{"resource_definition_name":"` + name + `","volume_sizes":[65536]}`
		}
		sendAs(rootToken, "POST", "/v1/resource-groups/db/spawn", spawnBody("db1")).wantStatus(http.StatusCreated)
		reader := createToken(`{"description":"r","role":"reader"}`)
		tenant := createToken(`{"description":"t","resource_groups":["WEB"]}`) // restricted to the group "web"
		operator := createToken(`{"description":"o","role":"operator"}`)
		provisioner := createToken(`{"description":"p","role":"provisioner"}`)
		poolCreator := createToken(`{"description":"c","role":"pool-creator"}`)
		const poolBody = `{"storage_pool_name":"more","provider_kind":"DISKLESS"}`
		tests := []struct {
			token, method, path, body string
			want                      int
		}{
			{reader, "GET", "/v1/view/resources", "", 200},
			{reader, "POST", "/v1/resource-groups/web/spawn", spawnBody("denied"), 403},
			{reader, "GET", "/v1/key-value-store", "", 403},
			{reader, "GET", "/v1/files?content=false", "", 200},
			{reader, "GET", "/v1/files?content=true", "", 403},
			{tenant, "POST", "/v1/resource-groups/web/spawn", spawnBody("web1"), 201},
			{tenant, "POST", "/v1/resource-groups/db/spawn", spawnBody("denied"), 403},
			{tenant, "POST", "/v1/resource-definitions", `{"resource_definition":{"name":"denied"}}`, 403},
			{
				tenant, "POST", "/v1/resource-definitions",
				`{"resource_definition":{"name":"denied","resource_group_name":"db"}}`, 403,
			},
			{
				tenant, "POST", "/v1/resource-definitions",
				`{"resource_definition":{"name":"web2","resource_group_name":"web"}}`, 201,
			},
			{tenant, "PUT", "/v1/resource-definitions/web1", `{"resource_group":"db"}`, 403},
			{tenant, "PUT", "/v1/resource-definitions/web1", `{"override_props":{"files/etc/x":"True"}}`, 403},
			{rootToken, "PUT", "/v1/resource-definitions/web1", `{"override_props":{"files/etc/x":"True"}}`, 200},
			{tenant, "PUT", "/v1/resource-definitions/web1", `{"delete_namespaces":["files"]}`, 403},
			{tenant, "PUT", "/v1/resource-definitions/web1", `{"delete_props":["files/etc/x"]}`, 403},
			{tenant, "PUT", "/v1/resource-definitions/web1", `{"override_props":{"Aux/a":"b"}}`, 200},
			{tenant, "DELETE", "/v1/resource-definitions/db1", "", 403},
			{tenant, "DELETE", "/v1/resource-definitions/db1?dry_run=true", "", 403},
			{tenant, "PUT", "/v1/resource-definitions/db1/doctor", `{}`, 403},
			{tenant, "PUT", "/v1/resource-groups/web", `{}`, 403},
			{tenant, "PUT", "/v1/nodes/n1", `{}`, 403},
			{tenant, "GET", "/v1/key-value-store", "", 403},
			{tenant, "DELETE", "/v1/resource-definitions/web1", "", 200},
			{operator, "DELETE", "/v1/resource-definitions/db1", "", 200},
			{operator, "PUT", "/v1/nodes/n1", `{}`, 403},
			{operator, "GET", "/v1/controller/auth/token", "", 403},
			{operator, "POST", "/v1/resource-groups", `{"name":"newgroup"}`, 403},
			{operator, "POST", "/v1/nodes/n1/storage-pools", poolBody, 403},
			{provisioner, "POST", "/v1/resource-groups", `{"name":"newgroup"}`, 201},
			{provisioner, "PUT", "/v1/resource-definitions/web2", `{"override_props":{"files/etc/x":"True"}}`, 403},
			{provisioner, "POST", "/v1/nodes/n1/storage-pools", poolBody, 403},
			{provisioner, "POST", "/v1/controller/auth/token", `{"description":"denied"}`, 403},
			{poolCreator, "POST", "/v1/nodes/n1/storage-pools", poolBody, 201},
			{poolCreator, "DELETE", "/v1/nodes/n1/storage-pools/more", "", 403},
			{poolCreator, "DELETE", "/v1/resource-definitions/web2", "", 403},
		}
		for _, tt := range tests {
			sendAs(tt.token, tt.method, tt.path, tt.body).wantStatus(tt.want)
		}
		for d := range e.World().Definitions.All {
			if d.Name == "denied" {
				t.Error("a rejected request created a resource definition")
			}
		}
	})
}

func TestProvisionerOnlyStrengthensManagedRemotes(t *testing.T) {
	runWithTokenAuth(t, func(_ *env, sendAs func(token, method, path, body string) response, rootToken string) {
		sendAs(rootToken, "POST", "/v1/encryption/passphrase", `{"new_passphrase":"hush"}`).wantStatus(201)
		token := sendAs(rootToken, "POST", "/v1/controller/auth/token", `{"description":"p","role":"provisioner"}`).
			firstEntry().ObjRefs["token"]
		first, second := strings.Repeat("1", 64), strings.Repeat("2", 64)
		create := `{"remote_name":"far","endpoint":"http://s3","bucket":"b","region":"r","access_key":"a",` +
			`"secret_key":"s","prefix":"p","encryption_key":"` + first + `"`
		sendAs(token, "POST", "/v1/remotes/s3", create+`}`).wantStatus(403)
		sendAs(token, "POST", "/v1/remotes/s3", create+`,"managed":true}`).wantStatus(200)
		for _, body := range []string{`{"encryption_key":"` + second + `"}`, `{"prefix":"q"}`, `{"bucket":"c"}`,
			`{"credential_chain":true}`, `{"access":"read-only"}`} {
			sendAs(token, "PUT", "/v1/remotes/s3/far", body).wantStatus(403)
		}
		sendAs(token, "PUT", "/v1/remotes/s3/far", `{"encryption_key":"`+second+`\n`+first+`"}`).wantStatus(200)
		// No backup needs these keys, so they can be corrected.
		sendAs(token, "PUT", "/v1/remotes/s3/far",
			`{"encryption_key":"`+strings.Repeat("3", 64)+`","forget_old_keys":true}`).wantStatus(200)
	})
}

func TestTokenRevocation(t *testing.T) {
	runWithTokenAuth(t, func(e *env, sendAs func(token, method, path, body string) response, rootToken string) {
		createToken := func(body string) (text, path string) {
			rc := sendAs(rootToken, "POST", "/v1/controller/auth/token", body).firstEntry()
			return rc.ObjRefs["token"], "/v1/controller/auth/token/" + rc.ObjRefs["id"]
		}
		token, path := createToken(`{"description":"off"}`)
		sendAs(rootToken, "PUT", path, `{"is_active":false}`).wantStatus(200)
		sendAs(token, "GET", "/v1/nodes", "").wantStatus(401)
		sendAs(rootToken, "PUT", path, `{"is_active":true}`).wantStatus(200)
		sendAs(token, "GET", "/v1/nodes", "").wantStatus(200)
		sendAs(rootToken, "DELETE", path, "").wantStatus(200)
		sendAs(token, "GET", "/v1/nodes", "").wantStatus(401)
		sendAs(rootToken, "PUT", path, `{"is_active":true}`).wantStatus(404)
		// Requests come from 192.0.2.1.
		wrongIPToken, _ := createToken(`{"description":"elsewhere","ip_filter":"192.0.2.2"}`)
		sendAs(wrongIPToken, "GET", "/v1/nodes", "").wantStatus(401)
		rightIPToken, _ := createToken(`{"description":"here","ip_filter":"192.0.2.1"}`)
		sendAs(rightIPToken, "GET", "/v1/nodes", "").wantStatus(200)
		sendAs(rootToken, "POST", "/v1/controller/auth/token", `{"description":"past","expires_at":"1999-01-02"}`).
			wantStatus(500)
		list := sendAs(rootToken, "GET", "/v1/controller/auth/token", "")
		// The tokens of the client and of the two nodes come first.
		if got := decode[v1.AuthTokenListResponse](list); got.Count != 6 || got.List[3].DeletedAt == "" {
			t.Errorf("token list = %s", list.body)
		}
		for tok := range e.World().Tokens.All {
			if strings.Contains(string(list.body), tok.Hash) ||
				slices.Contains([]string{rootToken, token, rightIPToken}, tok.Hash) {
				t.Error("a token hash is exposed, or a token is stored in plaintext")
			}
		}
	})
}

// TestAuditStream checks that the audit stream reports every mutating request with its actor and its result,
// and never contains a secret.
func TestAuditStream(t *testing.T) {
	runWithTokenAuth(t, func(e *env, sendAs func(token, method, path, body string) response, rootToken string) {
		ctx, cancel := context.WithCancel(e.t.Context())
		r := httptest.NewRequestWithContext(ctx, "GET", "/v1/events/audit", nil)
		r.Header.Set("Authorization", "Bearer "+rootToken)
		stream, done := httptest.NewRecorder(), make(chan struct{})
		go func() {
			defer close(done)
			e.Controller().API().ServeHTTP(stream, r)
		}()
		synctest.Wait()
		sendAs(rootToken, "POST", "/v1/encryption/passphrase", `{"new_passphrase":"hush"}`).
			wantStatus(http.StatusCreated)
		sendAs("wrong", "DELETE", "/v1/nodes/n1", "").wantStatus(http.StatusUnauthorized)
		sendAs(rootToken, "GET", "/v1/nodes", "").wantStatus(http.StatusOK)
		sendAs(rootToken, "DELETE", "/v1/notifications/receivers/https:%2F%2Fh%2Fhush", "")
		sendAs("wrong", "POST", "/v1/notifications/receivers/https:%2F%2Fh%2Fhush/test", "")
		synctest.Wait()
		cancel()
		<-done
		text := stream.Body.String()
		for _, want := range []string{`"path":"/v1/encryption/passphrase"`, `"status":201`, `"role":"administrator"`,
			`"method":"DELETE"`, `"status":401`, `"path":"/v1/notifications/receivers/********"`} {
			if !strings.Contains(text, want) {
				t.Errorf("%s is missing in %s", want, text)
			}
		}
		if strings.Contains(text, "hush") || strings.Contains(text, `"method":"GET"`) {
			t.Errorf("the stream contains a secret or a read-only request: %s", text)
		}
	})
}

// TestRevocationEndsStreams checks that a stream ends when its token is revoked, whether the token was sent
// with Bearer or with Basic authentication.
func TestRevocationEndsStreams(t *testing.T) {
	for scheme, authenticate := range map[string]func(r *http.Request, token string){
		"Bearer": func(r *http.Request, token string) { r.Header.Set("Authorization", "Bearer "+token) },
		"Basic":  func(r *http.Request, token string) { r.SetBasicAuth("token", token) },
	} {
		runWithTokenAuth(t, func(e *env, sendAs func(token, method, path, body string) response, rootToken string) {
			rc := sendAs(rootToken, "POST", "/v1/controller/auth/token", `{"description":"a","role":"administrator"}`).
				firstEntry()
			ctx, cancel := context.WithCancel(e.t.Context())
			r := httptest.NewRequestWithContext(ctx, "GET", "/v1/events/audit", nil)
			authenticate(r, rc.ObjRefs["token"])
			stream, done := httptest.NewRecorder(), make(chan struct{})
			go func() {
				defer close(done)
				e.Controller().API().ServeHTTP(stream, r)
			}()
			synctest.Wait()
			sendAs(rootToken, "DELETE", "/v1/controller/auth/token/"+rc.ObjRefs["id"], "").wantStatus(http.StatusOK)
			sendAs(rootToken, "POST", "/v1/encryption/passphrase", `{"new_passphrase":"hush"}`).
				wantStatus(http.StatusCreated)
			synctest.Wait()
			cancel()
			<-done
			if stream.Code != http.StatusOK || strings.Contains(stream.Body.String(), "/v1/encryption") {
				t.Errorf("%s: status %d, events after the revocation: %s", scheme, stream.Code, stream.Body)
			}
		})
	}
}
