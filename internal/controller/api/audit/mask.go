package audit

import (
	"bytes"
	"encoding/json"
	"regexp"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/platform/redact"
)

// urlStart matches the scheme of a URL and its first slash. The punctuation may be percent-encoded, also repeatedly.
const urlStart = `(?i)[a-z][a-z0-9+.-]*(?::|%(?:25)*3a)(?:/|%(?:25)*2f)`

var (
	urlInPath = regexp.MustCompile(urlStart + `.*`)
	// urlInQuery ends with the parameter, so that a client cannot hide the other parameters from the log.
	urlInQuery = regexp.MustCompile(urlStart + `[^&]*`)
	// notificationPath splits a path into the collection and the rest, which must match plainName.
	notificationPath = regexp.MustCompile(`^(/v1/notifications/[a-z]+/)(.+)`)
	plainName        = regexp.MustCompile(`^[\w-]{1,48}(?:/test)?$`)
)

// MaskURI returns the escaped path and query of a request without the URLs that a client has put in the place of a
// name. The URL of a webhook is a credential as a whole. Where a receiver is expected, it may even lack its scheme.
func MaskURI(uri string) string {
	path, query, hasQuery := strings.Cut(uri, "?")
	// After a URL in the path, the query is probably part of that URL.
	if m := notificationPath.FindStringSubmatch(path); m != nil && !plainName.MatchString(m[2]) {
		return m[1] + redact.Masked
	}
	if masked := urlInPath.ReplaceAllLiteralString(path, redact.Masked); masked != path || !hasQuery {
		return masked
	}
	return path + "?" + urlInQuery.ReplaceAllLiteralString(query, redact.Masked)
}

// Mask returns a request body with its secrets masked. A body that is not valid JSON is omitted.
func Mask(path string, body []byte) json.RawMessage {
	if len(bytes.TrimSpace(body)) == 0 {
		return nil
	}
	var v any
	if json.Unmarshal(body, &v) != nil {
		return json.RawMessage(`"not shown"`)
	}
	// Plugins store arbitrary data in the key-value stores, and external files contain entire configurations.
	maskAll := strings.Contains(path, "/key-value-store/") || strings.Contains(path, "/files/") ||
		strings.Contains(path, "/passphrase")
	out, err := json.Marshal(redact.Value(v, maskAll))
	// The URL of a receiver is a secret, even in the wrong field or without its scheme.
	hasMisplacedURL := strings.Contains(path, "/notifications/receivers") && bytes.ContainsRune(out, '/')
	if err != nil || hasMisplacedURL {
		return json.RawMessage(`"not shown"`)
	}
	return out
}
