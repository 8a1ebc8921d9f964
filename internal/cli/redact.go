package cli

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

// redactedWord replaces secrets in the output.
const redactedWord = "…"

// secretFields lists the request fields that contain secrets.
var secretFields = []string{
	"passphrase", "new_passphrase", "old_passphrase", "volume_passphrases",
	"secret_key", "access_key", "token", "password", "secret", "drbd_secret", "encryption_key", "secret_url",
	"DrbdOptions/Net/shared-secret",
}

// urlPassword matches the user and password in a URL within a JSON string. The address of a remote may lack the
// scheme, and S3 keys contain slashes.
var urlPassword = regexp.MustCompile(`("(?:endpoint|url)":"(?:\w+://)?[^/:@"]*):[^"]*@|(://[^/:@"]*):[^/"]*@`)

// redact masks the secrets in a request body. A body without secrets is returned unchanged.
func redact(path string, body []byte) string {
	if strings.HasSuffix(path, "/encryption/passphrase") && len(body) > 0 && body[0] == '"' {
		return `"` + redactedWord + `"`
	}
	body = urlPassword.ReplaceAll(body, []byte("$1$2:"+redactedWord+"@"))
	bodyHasField := func(f string) bool { return strings.Contains(string(body), `"`+f+`"`) }
	var v any
	if !slices.ContainsFunc(secretFields, bodyHasField) || json.Unmarshal(body, &v) != nil || !maskSecrets(v) {
		return string(body)
	}
	// Marshaling a value that was just unmarshaled cannot fail.
	out, _ := json.Marshal(v)
	return string(out)
}

// maskSecrets replaces the secrets in a JSON value, and reports whether it found any.
func maskSecrets(v any) bool {
	found := false
	switch v := v.(type) {
	case []any:
		for _, x := range v {
			found = maskSecrets(x) || found
		}
	case map[string]any:
		for k, x := range v {
			switch {
			case !slices.Contains(secretFields, k):
				found = maskSecrets(x) || found
			case x != nil && x != "":
				v[k], found = redactedWord, true
			}
		}
	}
	return found
}
