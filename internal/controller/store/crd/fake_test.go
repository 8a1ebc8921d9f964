package crd

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/iotest"

	"github.com/holdfast-storage/holdfast/internal/controller/store/storetest"
)

// fakeServer implements the API server semantics that the store relies on: unique names and compare-and-swap
// by resource version.
type fakeServer struct {
	mu      sync.Mutex
	objects map[string]kubeObject
	version int
	// truncate truncates the response to the next PUT.
	truncate bool
}

func newFakeServer() *fakeServer { return &fakeServer{objects: map[string]kubeObject{}} }

func (s *fakeServer) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.objects)
}

func (s *fakeServer) serve(method, name string, o kubeObject) (int, any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if method == http.MethodPost {
		name = o.Metadata.Name
	}
	stored, exists := s.objects[name]
	switch {
	case name == "":
		var items []kubeObject
		for _, o := range s.objects {
			items = append(items, kubeObject{Metadata: o.Metadata})
		}
		return http.StatusOK, map[string]any{"items": items}
	case !exists && method != http.MethodPost:
		return notFound, nil
	case method == http.MethodGet:
		return http.StatusOK, stored
	case method == http.MethodDelete:
		delete(s.objects, name)
		return http.StatusOK, nil
	case stored.Metadata.Version != o.Metadata.Version:
		return conflict, nil
	}
	s.version++
	o.Metadata.Version = strconv.Itoa(s.version)
	s.objects[name] = o
	return http.StatusOK, kubeObject{Metadata: o.Metadata}
}

// fakeTransport sends requests to a fakeServer through a fault injector.
type fakeTransport struct {
	server *fakeServer
	faults *storetest.Faults
}

func (f fakeTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	var o kubeObject
	if r.Body != nil {
		if err := json.NewDecoder(r.Body).Decode(&o); err != nil {
			return nil, err
		}
	}
	_, name, _ := strings.Cut(r.URL.Path, plural+"/")
	finish := func(apply bool) {
		if apply {
			f.server.serve(r.Method, name, o)
		}
	}
	if !f.faults.ShouldPass(finish) {
		return nil, errors.New("connection reset")
	}
	status, out := f.server.serve(r.Method, name, o)
	text, err := json.Marshal(out)
	var body io.Reader = bytes.NewReader(text)
	if r.Method == http.MethodPut && f.server.truncate {
		f.server.truncate, body = false, iotest.ErrReader(io.ErrUnexpectedEOF)
	}
	return &http.Response{StatusCode: status, Body: io.NopCloser(body)}, err
}

func (s *fakeServer) connect(t *testing.T, f *storetest.Faults) (*DB, error) {
	a := &apiClient{baseURL: "http://fake", namespace: "default", http: &http.Client{Transport: fakeTransport{s, f}}}
	return openAt(t.Context(), a, "", slog.New(slog.DiscardHandler))
}

func (s *fakeServer) mustOpen(t *testing.T, f *storetest.Faults) *DB {
	t.Helper()
	d, err := s.connect(t, f)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = d.Close() })
	return d
}
