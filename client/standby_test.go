package client_test

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
)

func TestControllerWithoutLeaderIsSkipped(t *testing.T) {
	var deletes atomic.Int32
	// The server that receives the first DELETE responds like a controller that has lost its lease since the
	// client selected it.
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete && deletes.Add(1) == 1 {
			w.Header().Set(v1.HeaderStandby, "true")
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	a, b := httptest.NewServer(handler), httptest.NewServer(handler)
	defer a.Close()
	defer b.Close()
	c := connect(t, client.Config{Controllers: []string{a.URL, b.URL}})
	if _, err := c.ResourceDefinitions.Delete(t.Context(), "db"); err != nil || deletes.Load() != 2 {
		t.Errorf("%d requests, %v", deletes.Load(), err)
	}
}
