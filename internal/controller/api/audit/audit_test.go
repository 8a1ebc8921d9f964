package audit

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

func TestSecretsAreMasked(t *testing.T) {
	for _, tt := range []struct{ path, body, want string }{
		{"/v1/nodes", `{"name":"alpha"}`, `{"name":"alpha"}`},
		{"/v1/nodes", `{"satellite_encryption_type":"SSL","Aux/db-pwd":"hush"}`,
			`{"Aux/db-pwd":"********","satellite_encryption_type":"SSL"}`},
		{"/v1/nodes", "", ""},
		{"/v1/notifications/receivers", `{"secret_url":"https://h/hush"}`, `{"secret_url":"********"}`},
		{"/v1/notifications/receivers", `{"name":"https://h/hush"}`, `"not shown"`},
		{"/v1/nodes", `{"name":`, `"not shown"`},
		{"/v1/encryption/passphrase", `"hush"`, `"********"`},
		{"/v1/encryption/passphrase", `{"new_passphrase":"hush"}`, `{"new_passphrase":"********"}`},
		{"/v1/remotes/s3", `{"access_key":"hush","bucket":"b","secret_key":"hush"}`,
			`{"access_key":"********","bucket":"b","secret_key":"********"}`},
		{"/v1/key-value-store/x", `{"override_props":{"a":"hush"}}`, `{"override_props":{"a":"********"}}`},
		{"/v1/resource-definitions/x",
			`{"override_props":{"Aux/chap-user":"hush","DrbdOptions/Net/shared-secret":"hush","Aux/n":"1"},` +
				`"volume_passphrases":["hush"]}`,
			`{"override_props":{"Aux/chap-user":"********","Aux/n":"1","DrbdOptions/Net/shared-secret":"********"},` +
				`"volume_passphrases":["********"]}`},
	} {
		if got := string(Mask(tt.path, []byte(tt.body))); got != tt.want {
			t.Errorf("Mask(%s, %s) = %s, want %s", tt.path, tt.body, got, tt.want)
		}
	}
}

func TestRotation(t *testing.T) {
	dir := t.TempDir()
	l, err := Open(dir, FileName)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	l.maxBytes = 300
	for range 20 * maxRotatedFiles {
		if err := l.Write(v1.AuditEntry{User: "alice", Method: "PUT", Path: "/v1/nodes/alpha"}); err != nil {
			t.Fatal(err)
		}
	}
	files, err := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil || len(files) != maxRotatedFiles+1 {
		t.Fatalf("unexpected log files %v, err = %v", files, err)
	}
	for _, f := range files {
		data, err := os.ReadFile(f)
		if err != nil || len(data) > 300 || !strings.HasSuffix(string(data), "}\n") {
			t.Errorf("%s has %d bytes: %q, %v", f, len(data), data, err)
		}
		if info, err := os.Stat(f); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v, %v", f, info.Mode(), err)
		}
	}
}
