package v1

import (
	"encoding/json"
	"time"
)

// AuditEntry records a mutating request, whether or not it changed anything.
type AuditEntry struct {
	Time time.Time `json:"time"`
	// User, Role and Address identify the caller.
	User    string `json:"user"`
	Role    string `json:"role"`
	Address string `json:"address"`
	// Method, Path and Request describe the request. Secrets are masked.
	Method  string          `json:"method"`
	Path    string          `json:"path"`
	Request json.RawMessage `json:"request,omitempty"`
	// Status is the HTTP status of the response. 400 and above mean that the change was not applied, or only
	// in part.
	Status int `json:"status"`
}
