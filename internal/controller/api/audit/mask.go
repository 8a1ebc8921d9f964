package audit

import (
	"bytes"
	"encoding/json"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/platform/redact"
)

// Mask gives a request's body without its secrets. What cannot be understood is left out.
func Mask(path string, body []byte) json.RawMessage {
	if len(bytes.TrimSpace(body)) == 0 {
		return nil
	}
	var v any
	if json.Unmarshal(body, &v) != nil {
		return json.RawMessage(`"not shown"`)
	}
	// Plugins keep what they like in these stores, and files hold whole configurations.
	all := strings.Contains(path, "/key-value-store/") || strings.Contains(path, "/files/") || strings.Contains(path, "/passphrase")
	out, err := json.Marshal(redact.Value(v, all))
	if err != nil {
		return json.RawMessage(`"not shown"`)
	}
	return out
}
