package rest

import (
	"io"
	"net/http"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/audit"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
)

// maxAuditBodyBytes is how much of a request body is captured for the audit log. A longer body is omitted,
// because a truncated body cannot be parsed to find its secrets.
const maxAuditBodyBytes = 16 << 10

// maxAuditPathBytes is how much of the request URI is logged.
const maxAuditPathBytes = 2 << 10

// bodyRecorder captures the start of a request body while the handler reads it.
type bodyRecorder struct {
	io.ReadCloser
	text []byte
}

func (b *bodyRecorder) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.text = append(b.text, p[:min(n, maxAuditBodyBytes-len(b.text))]...)
	return n, err
}

// startAudit returns a function that writes the audit log entry of a mutating request once the request has
// finished.
func (s *Server) startAudit(r *http.Request, rt *route.Route) (end func(r *http.Request, status int)) {
	if !rt.IsMutating() || isDryRun(r) {
		return func(*http.Request, int) {}
	}
	body := &bodyRecorder{ReadCloser: r.Body}
	r.Body = body
	path := r.URL.RequestURI()
	path = audit.MaskURI(path[:min(len(path), maxAuditPathBytes)])
	return func(r *http.Request, status int) {
		who := caller(r)
		e := v1.AuditEntry{Time: s.cfg.Now().UTC(), User: who.String(), Role: who.Role.String(), Address: r.RemoteAddr,
			Method: r.Method, Path: path, Status: status, Request: audit.Mask(r.URL.Path, body.text)}
		if s.cfg.Audit != nil {
			s.cfg.Audit(e)
		}
		s.streams.publishAudit(e)
	}
}
