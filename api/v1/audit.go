package v1

import (
	"encoding/json"
	"time"
)

// AuditEntry is one call that was made to change something, whether it did or not.
type AuditEntry struct {
	Time time.Time `json:"time"`
	// Who is the caller's name and Role what it may do; From is its address.
	Who  string `json:"user"`
	Role string `json:"role"`
	From string `json:"address"`
	// Method, Path and Request are what was asked for; secrets are masked.
	Method  string          `json:"method"`
	Path    string          `json:"path"`
	Request json.RawMessage `json:"request,omitempty"`
	// Status is the HTTP status of the answer: from 400 on nothing was changed, or not all.
	Status int `json:"status"`
}
