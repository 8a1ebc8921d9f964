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
		{"/v1/notifications/receivers", `{"name":"h.example.com/hush"}`, `"not shown"`},
		{"/v1/remotes/linstor", `{"url":"https://me:hush@h"}`, `{"url":"https://me:********@h"}`},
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

func TestMaskURI(t *testing.T) {
	const receivers = "/v1/notifications/receivers"
	for uri, want := range map[string]string{
		receivers + "/https:%2F%2Fh%2Fhush/test":        receivers + "/********",
		receivers + "/https://h/hush":                   receivers + "/********",
		receivers + "/h.example.com%2Fhush":             receivers + "/********",
		receivers + "/me:hush@h":                        receivers + "/********",
		receivers + "/https://h/a?key=hush":             receivers + "/********",
		"/v1/remotes?a=b:/&remote_name=s3":              "/v1/remotes?a=********&remote_name=s3",
		"/v1/notifications/silences/h%2Fhush":           "/v1/notifications/silences/********",
		"/v1/remotes?remote_name=smtp%3A%2F%2Fhush%40h": "/v1/remotes?remote_name=********",
		"/v1/nodes/HTTPS%253a%252f%252fh%252fhush":      "/v1/nodes/********",
		"/v1/nodes/https:/h/hush":                       "/v1/nodes/********",
	} {
		if got := MaskURI(uri); got != want {
			t.Errorf("MaskURI(%s) = %s, want %s", uri, got, want)
		}
	}
	for _, uri := range []string{receivers, receivers + "?wait=false", receivers + "/ops/test",
		receivers + "/ops?wait=30s", "/v1/files/%2Fetc%2Fa.conf", "/api/v2/iscsi/iqn.2030-01.com.example:db/1"} {
		if got := MaskURI(uri); got != uri {
			t.Errorf("MaskURI(%s) = %s, want it unchanged", uri, got)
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
