package rest

import (
	"io"
	"net/http"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/audit"
	"github.com/holdfast-storage/holdfast/internal/controller/api/authz"
)

// heardLength is how much of a request's body the audit log looks at. What is longer is
// not shown: without its end it cannot be understood, nor its secrets found.
const heardLength = 16 << 10

// longestPath is how much of a call's address the audit log shows.
const longestPath = 2 << 10

// heard keeps the beginning of a body that somebody else reads.
type heard struct {
	io.ReadCloser
	text []byte
}

func (h *heard) Read(p []byte) (int, error) {
	n, err := h.ReadCloser.Read(p)
	h.text = append(h.text, p[:min(n, heardLength-len(h.text))]...)
	return n, err
}

// attend notes a call that is made to change something, once it is over.
func (s *Server) attend(r *http.Request, pattern string) (end func(r *http.Request, status int)) {
	if !authz.Changes(pattern) || dryRun(r) {
		return func(*http.Request, int) {}
	}
	body := &heard{ReadCloser: r.Body}
	r.Body = body
	path := r.URL.RequestURI()
	path = path[:min(len(path), longestPath)]
	return func(r *http.Request, status int) {
		who := caller(r)
		e := v1.AuditEntry{Time: s.cfg.Now().UTC(), User: who.String(), Role: who.Role.String(), Address: r.RemoteAddr,
			Method: r.Method, Path: path, Status: status, Request: audit.Mask(r.URL.Path, body.text)}
		if s.cfg.Audit != nil {
			s.cfg.Audit(e)
		}
		s.streams.tell(e)
	}
}
