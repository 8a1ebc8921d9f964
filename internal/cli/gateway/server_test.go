package gateway

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/client"
)

func TestServerRedirectsToARunningController(t *testing.T) {
	stopped := httptest.NewServer(nil)
	stopped.Close()
	running := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/api/") {
			t.Errorf("%s was forwarded", r.URL)
		}
		http.Error(w, `[{"ret_code":-1,"message":"Authenticate."}]`, http.StatusUnauthorized)
	}))
	defer running.Close()
	api, err := client.New(client.Config{Controllers: []string{stopped.URL, running.URL}})
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()
	expect := func(path string, status int, location string) {
		t.Helper()
		w := httptest.NewRecorder()
		redirectTo(api)(w, httptest.NewRequest(http.MethodDelete, "http://alpha:8080"+path, nil))
		if got := w.Header().Get("Location"); w.Code != status || got != location {
			t.Errorf("%s: got %d %q, want %d %q", path, w.Code, got, status, location)
		}
	}
	const path = "/api/v2/nfs/a%2Fb?force=true"
	address, _ := url.Parse(running.URL)
	expect(path, http.StatusTemporaryRedirect, "http://alpha:"+address.Port()+path)
	expect("/v1/nodes", http.StatusNotFound, "")
	running.Close()
	expect(path, http.StatusServiceUnavailable, "")
}
