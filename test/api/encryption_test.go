package api

import (
	"encoding/json"
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

func TestMasterPassphrase(t *testing.T) {
	run(t, 0, func(e *env) {
		const path = "/v1/encryption/passphrase"
		expectStatus := func(want string) {
			t.Helper()
			var got v1.PassphraseStatus
			if err := json.Unmarshal(e.mustSend("GET", path, "").body, &got); err != nil || got.Status != want {
				t.Errorf("status %q, %v, want %q", got.Status, err, want)
			}
		}
		expectRejected := func(method, body string, code v1.Code) {
			t.Helper()
			r := e.send(method, path, body)
			got := r.firstEntry()
			if r.status != 500 || got.RetCode.Number() != code.Number() || !isActionable(got) {
				t.Errorf("%s returned %d %+v", r.request, r.status, got)
			}
			if strings.Contains(string(r.body), "hush") {
				t.Errorf("a passphrase appears in %s", r.body)
			}
		}
		expectStatus("unset")
		expectRejected("PATCH", `"hush"`, v1.FailMissingProps)
		expectRejected("PUT", `{"new_passphrase":"hush","old_passphrase":"hush"}`, v1.FailExistsCryptPassphrase)
		expectRejected("POST", `{}`, v1.FailInvalidCryptPassphrase)
		expectRejected("POST", `{"new_passphrase":"hush\nhush"}`, v1.FailInvalidCryptPassphrase)
		e.mustSend("POST", path, `{"new_passphrase":"hush"}`)
		expectStatus("unlocked")
		expectRejected("POST", `{"new_passphrase":"hush"}`, v1.FailExistsCryptPassphrase)
		expectRejected("PUT", `{"new_passphrase":"hush2","old_passphrase":"hushed"}`, v1.FailMissingProps)
		e.mustSend("PUT", path, `{"new_passphrase":"hush2","old_passphrase":"hush"}`)
		e.StopController()
		e.StartController()
		expectStatus("locked")
		expectRejected("PATCH", `"hush"`, v1.FailMissingProps)
		expectStatus("locked")
		// The master key survives property changes and restarts.
		e.mustSend("POST", "/v1/controller/properties", `{"override_props":{"Aux/x":"y"}}`)
		if got := e.mustSend("PATCH", path, `"hush2"`).
			firstEntry(); got.RetCode.Number() != v1.PassphraseAccepted.Number() {
			t.Errorf("entering the passphrase returned %+v", got)
		}
		expectStatus("unlocked")
		for _, p := range []string{"/v1/controller/properties", "/v1/journal", "/v1/error-reports",
			"/v1/controller/config"} {
			if body := string(e.mustSend("GET", p, "").body); strings.Contains(body, "hush") ||
				strings.Contains(strings.ToLower(body), "masterkey") {
				t.Errorf("%s exposes a secret: %s", p, body)
			}
		}
	})
}

// TestEncryptedNeedsMasterPassphrase checks that no encrypted volume can be created without the master
// passphrase.
func TestEncryptedNeedsMasterPassphrase(t *testing.T) {
	run(t, 1, func(e *env) {
		e.mustSend("POST", "/v1/resource-definitions", `{"resource_definition":{"name":"rr"}}`)
		const vd = "/v1/resource-definitions/rr/volume-definitions"
		for _, body := range []string{`{"volume_definition":{"size_kib":65536},"passphrase":"hush"}`,
			`{"volume_definition":{"size_kib":65536,"flags":["ENCRYPTED"]}}`,
			`{"volume_definition":{"size_kib":65536,"props":{"Encryption/Passphrase":"hush"}}}`} {
			if r := e.send("POST", vd, body); r.firstEntry().RetCode.Number() != v1.FailNotFoundCryptKey.Number() ||
				strings.Contains(string(r.body), "hush") {
				t.Errorf("%s returned %d %s", r.request, r.status, r.body)
			}
		}
		e.mustSend("POST", "/v1/encryption/passphrase", `{"new_passphrase":"hush"}`)
		e.mustSend("POST", vd, `{"volume_definition":{"size_kib":65536},"passphrase":"hushhush"}`)
		if body := string(e.mustSend("GET", vd, "").body); strings.Contains(body, "Passphrase") {
			t.Errorf("the passphrase is exposed: %s", body)
		}
		if r := e.send("PUT", vd+"/0", `{"override_props":{"Encryption/Passphrase":"hush"}}`); r.firstEntry().
			RetCode.Number() != v1.FailInvalidProp.Number() {
			t.Errorf("%s returned %s", r.request, r.body)
		}
		if r := e.send("PUT", vd+"/0/encryption-passphrase", `{"new_passphrase":"hush"}`); r.firstEntry().
			RetCode.Number() != v1.FailInvalidLayerStack.Number() {
			t.Errorf("%s returned %s", r.request, r.body)
		}
		// A volume with a passphrase is never created unencrypted.
		r := e.send("POST", "/v1/resource-definitions/rr/resources",
			`[{"resource":{"node_name":"n1","props":{"StorPoolName":"pool"}},"layer_list":["STORAGE"]}]`)
		if r.firstEntry().RetCode.Number() != v1.FailInvalidLayerStack.Number() {
			t.Errorf("%s returned %s", r.request, r.body)
		}
	})
}
