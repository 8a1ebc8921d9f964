package crd

import (
	"bytes"
	"compress/gzip"
	"crypto/rand"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"testing"
	"time"
)

// secretServer is an API server with a quota on the number of Secrets.
type secretServer struct {
	secrets map[string]secret
	quota   int
}

func (s *secretServer) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	switch r.Method {
	case http.MethodGet:
		_ = json.NewEncoder(w).Encode(map[string]any{"items": slices.Collect(maps.Values(s.secrets))})
	case http.MethodDelete:
		delete(s.secrets, path.Base(r.URL.Path))
	default:
		var in secret
		if json.NewDecoder(r.Body).Decode(&in) != nil || len(in.Data["part"]) > 1<<20 || len(s.secrets) == s.quota {
			w.WriteHeader(http.StatusForbidden)
			break
		}
		s.secrets[in.Metadata.Name] = in
	}
	return w.Result(), nil
}

// content joins the parts as the guide's kubectl command does.
func (s *secretServer) content() ([]byte, error) {
	var packed bytes.Buffer
	for _, name := range slices.Sorted(maps.Keys(s.secrets)) {
		packed.Write(s.secrets[name].Data["part"])
	}
	z, err := gzip.NewReader(&packed)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(z)
}

func TestSecrets(t *testing.T) {
	server := &secretServer{secrets: map[string]secret{}, quota: 2}
	archive := Secrets{&api{base: "http://fake", http: &http.Client{Transport: server}}}
	export := make([]byte, 2<<20) // three parts
	_, _ = rand.Read(export)
	write := func(w io.Writer) error { _, err := w.Write(export); return err }
	at := time.Date(2027, 1, 1, 3, 0, 0, 0, time.UTC)
	wantListed := func(want ...time.Time) {
		t.Helper()
		if got, err := archive.List(t.Context()); err != nil || !slices.Equal(got, want) {
			t.Fatalf("listed %v, %v; want %v", got, err, want)
		}
	}

	if _, err := archive.Write(t.Context(), at, write); err == nil {
		t.Fatal("a backup beyond the quota succeeded")
	}
	wantListed()

	server.quota, at = 3, at.Add(time.Minute)
	if _, err := archive.Write(t.Context(), at, write); err != nil {
		t.Fatal("the parts of the interrupted backup are in the way:", err)
	}
	wantListed(at)
	if got, err := server.content(); err != nil || !bytes.Equal(got, export) {
		t.Errorf("the parts do not give the export: %v", err)
	}
	if err := archive.Remove(t.Context(), at); err != nil || len(server.secrets) > 0 {
		t.Errorf("%d Secrets are left: %v", len(server.secrets), err)
	}
}
