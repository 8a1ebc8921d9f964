package audit

import (
	"bytes"
	"encoding/json"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/platform/redact"
)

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
	// The URL of a receiver is a secret, even in the wrong field.
	hasMisplacedURL := strings.Contains(path, "/notifications/receivers") && bytes.Contains(out, []byte("://"))
	if err != nil || hasMisplacedURL {
		return json.RawMessage(`"not shown"`)
	}
	return out
}
