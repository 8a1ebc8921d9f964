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

// TestGUI checks that LINBIT's GUI is served below /ui/ without authentication as soon as it is installed.
func TestGUI(t *testing.T) {
	files := fstest.MapFS{}
	api := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) })
	h, err := webui.New(webui.Config{
		State: fixedState{model.NewWorld()},
		GUI:   files,
		API:   api,
		Log:   slog.New(slog.DiscardHandler),
		Now:   time.Now,
	})
	if err != nil {
		t.Fatal(err)
	}
	expect := func(want map[string]int) {
		t.Helper()
		for path, code := range want {
			if got := get(h, path); got.Code != code {
				t.Errorf("GET %s: status = %d, want %d: %s", path, got.Code, code, got.Body)
			}
		}
	}
	expect(map[string]int{"/ui": 404, "/ui/": 404, "/uinode": 401})
	files["index.html"] = &fstest.MapFile{Data: []byte("<p>GUI")}
	files["assets/app.js"] = &fstest.MapFile{Data: []byte("go()")}
	expect(map[string]int{
		"/ui":               301,
		"/ui/":              200,
		"/ui/assets/app.js": 200,
		"/ui/assets/":       404,
		"/ui/nosuch":        404,
		"/ui/../v1/nodes":   404,
	})
}
