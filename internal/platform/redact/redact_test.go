package redact

import (
	"strings"
	"testing"
)

func TestText(t *testing.T) {
	for _, text := range []string{
		`passphrase = "GEHEIM"`, `password = 'GEHEIM'`, "key_password=GEHEIM", `shared-secret "GEHEIM";`,
		"shared-secret   GEHEIM;",
		`{"secret_key":"GEHEIM"}`, `{"Passphrase": "a \"GEHEIM\" b"}`,
		"connection_url = \"postgres://me:GEHEIM@host/db\"",
		`start = ["ocf:heartbeat:iSCSITarget t incoming_username=u incoming_password=GEHEIM"]`,
		`start = ["ocf:heartbeat:iSCSITarget t incoming_password=\"a GEHEIM\" x=1"]`,
		"-----BEGIN EC " + "PRIVATE KEY-----\nGEHEIM\n-----END EC " + "PRIVATE KEY-----",
		"-----BEGIN " + "PRIVATE KEY-----\nGEHEIM cut off",
		"Authorization: Bearer GEHEIMGEHEIM", "password = \"\"\"a\nGEHEIM\"\"\"",
		"DrbdOptions/Net/shared-secret: GEHEIM",
	} {
		if got := string(Text([]byte(text))); strings.Contains(got, "GEHEIM") {
			t.Errorf("%s\nstill contains its secret: %s", text, got)
		}
	}
	const plain = "resource web {\n    net { cram-hmac-alg sha1; verify-alg crc32c; }\n" +
		"    volume 0 { device minor 1000; }\n}\n"
	if got := string(Text([]byte(plain))); got != plain {
		t.Errorf("text without secrets was changed: %s", got)
	}
}

func TestTextMasksUnquotedSecretCompletely(t *testing.T) {
	const masked = `"` + Masked + `"`
	for text, want := range map[string]string{
		`password=ab,cd x=1`:           `password=` + masked + ` x=1`,
		`password=;a\b'c"d x=1`:        `password=` + masked + ` x=1`,
		`password=a,secret="b c" x=1`:  `password=` + masked + ` x=1`,
		`password=a,"token": "b c" x`:  `password=` + masked + ` x`,
		`password=a\ntoken: b x=1`:     `password=` + masked + ` x=1`,
		`["t password=ab,cd","x"]`:     `["t password=` + masked + `","x"]`,
		`"a \"password=ab;cd\" b"`:     `"a \"password=` + masked + `\" b"`,
		`{"token":5,"name":"visible"}`: `{"token":` + masked + `,"name":"visible"}`,
	} {
		if got := string(Text([]byte(text))); got != want {
			t.Errorf("Text(%s) = %s, want %s", text, got, want)
		}
	}
}

func TestJSON(t *testing.T) {
	got, err := JSON(map[string]any{
		"Secret":    "GEHEIM",
		"FormerKey": "GEHEIM",
		"Props": map[string]string{
			"Aux/password":  "GEHEIM",
			"Aux/site":      "a",
			"Aux/API-Key-1": "GEHEIM",
			"ſecret":        "GEHEIM",
			"CryptHash":     "GEHEIM",
		},
		"Crypt": map[string][]byte{"Salt": []byte("GEHEIM")},
	})
	leaked := strings.Contains(string(got), "GEHEIM") || strings.Contains(string(got), "R0VIRUlN") // plain or base64
	if err != nil || leaked || !strings.Contains(string(got), `"Aux/site": "a"`) {
		t.Errorf("%v %s", err, got)
	}
}

func TestPasswordInEndpoint(t *testing.T) {
	for _, address := range []string{"http://u:sesame@host", "u:sesame@host", "https://u:a/b@sesame@host"} {
		got, err := JSON(map[string]string{"endpoint": address})
		if err != nil || strings.Contains(string(got), "sesame") || !strings.Contains(string(got), "@host") {
			t.Errorf("%s: got %s, %v", address, got, err)
		}
	}
}

func TestQueryInEndpoint(t *testing.T) {
	for _, address := range []string{"http://host/?token=sesame", "http://u:sesame?@host", "host?to=a@sesame"} {
		got, err := JSON(map[string]string{"endpoint": address})
		if err != nil || strings.Contains(string(got), "sesame") {
			t.Errorf("%s: got %s, %v", address, got, err)
		}
	}
}
