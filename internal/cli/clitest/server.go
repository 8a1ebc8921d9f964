// Package clitest provides a fake controller for CLI tests. It responds to reads with fixed JSON files,
// accepts every change and records all requests. It has none of the logic of a real controller, so the tests
// exercise only the CLI.
package clitest

import (
	"bytes"
	"embed"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
)

//go:embed testdata
var responseFiles embed.FS

// Server is a fake controller.
type Server struct {
	*httptest.Server

	mu        sync.Mutex
	requests  []string
	responses map[string]response
}

type response struct {
	status int
	body   []byte
}

// New starts a fake controller.
func New() *Server {
	s := &Server{responses: map[string]response{}}
	s.Server = httptest.NewServer(http.HandlerFunc(s.serve))
	return s
}

// Address returns the controller's address in the format of LS_CONTROLLERS.
func (s *Server) Address() string { return s.Listener.Addr().String() }

// Respond sets the response to all future requests with the given method and path.
func (s *Server) Respond(method, path string, status int, body []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.responses[method+" "+path] = response{status, body}
}

// Requests returns the requests received since the last call, one per line.
func (s *Server) Requests() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	text := strings.Join(s.requests, "")
	s.requests = nil
	return text
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	line := r.Method + " " + r.URL.RequestURI()
	if len(body) > 0 {
		line += " " + string(bytes.TrimSpace(body))
	}
	s.mu.Lock()
	s.requests = append(s.requests, line+"\n")
	a, ok := s.responses[r.Method+" "+r.URL.Path]
	s.mu.Unlock()
	if !ok {
		a = defaultResponse(r)
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(a.status)
	// A write error means that the client disconnected, which the client reports.
	_, _ = w.Write(a.body)
}

// defaultResponse returns the response to a request for which the test has set none.
func defaultResponse(r *http.Request) response {
	path := strings.TrimPrefix(strings.TrimRight(r.URL.Path, "/"), "/v1/")
	if r.URL.Query().Get("dry_run") == "true" {
		return fileResponse("plan")
	}
	switch {
	case r.Method == http.MethodGet, r.Method == http.MethodOptions, strings.HasSuffix(path, "query-size-info"),
		strings.HasSuffix(path, "backups/info"):
		return fileResponse("api/" + path)
	case strings.HasSuffix(path, "/clone"):
		return response{
			http.StatusCreated,
			[]byte(`{"location":"/v1/x","source_name":"db","clone_name":"copy","messages":[{"ret_code":1,` +
				`"message":"Clone started."}]}`),
		}
	default:
		return response{http.StatusOK, fmt.Appendf(nil, `[{"ret_code":1,"message":"%s %s"}]`, r.Method, path)}
	}
}

func fileResponse(name string) response {
	text, err := responseFiles.ReadFile("testdata/" + name + ".json")
	if err != nil {
		return response{
			http.StatusNotFound, fmt.Appendf(nil, `[{"ret_code":-4611686018427387604,"message":"%s not found"}]`, name),
		}
	}
	return response{http.StatusOK, text}
}
