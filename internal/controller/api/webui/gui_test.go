package webui_test

import (
	"log/slog"
	"net/http"
	"testing"
	"testing/fstest"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/api/webui"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// TestGUI: LINBIT's GUI is below /ui/ from the moment on at which it is installed; nobody signs
// in for its files.
func TestGUI(t *testing.T) {
	files := fstest.MapFS{}
	api := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) })
	h, err := webui.New(webui.Config{State: state{model.NewWorld()}, GUI: files, API: api, Log: slog.New(slog.DiscardHandler), Now: time.Now})
	if err != nil {
		t.Fatal(err)
	}
	answers := func(want map[string]int) {
		t.Helper()
		for path, code := range want {
			if got := get(h, path); got.Code != code {
				t.Errorf("GET %s answered %d, want %d: %s", path, got.Code, code, got.Body)
			}
		}
	}
	answers(map[string]int{"/ui": 404, "/ui/": 404, "/uinode": 401})
	files["index.html"] = &fstest.MapFile{Data: []byte("<p>GUI")}
	files["assets/app.js"] = &fstest.MapFile{Data: []byte("go()")}
	answers(map[string]int{"/ui": 301, "/ui/": 200, "/ui/assets/app.js": 200, "/ui/assets/": 404, "/ui/nosuch": 404, "/ui/../v1/nodes": 404})
}
