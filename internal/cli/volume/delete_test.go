package volume

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/cli"
)

// controllerFunc responds to requests without a network.
type controllerFunc func(*http.Request) string

func (f controllerFunc) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	_, err := io.WriteString(w, f(r))
	return w.Result(), err
}

func TestDeleteNeedsYesForTheSameVolume(t *testing.T) {
	for _, tt := range []struct {
		name, answer, uuidAfterAnswer string
		wantDeleted                   bool
	}{
		{"yes", "y\n", "first", true},
		{"no answer", "\n", "first", false},
		{"end of input", "", "first", false},
		{"name reused", "y\n", "second", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			in, isDeleted := strings.NewReader(tt.answer), false
			controller := controllerFunc(func(r *http.Request) string {
				switch {
				case r.URL.Query().Has("dry_run"):
					return "{}"
				case r.Method == http.MethodDelete:
					isDeleted = true
				case r.URL.Path == "/v1/volumes/db" && in.Len() > 0:
					return `{"name": "db", "uuid": "first"}`
				case r.URL.Path == "/v1/volumes/db":
					return fmt.Sprintf(`{"name": "db", "uuid": %q}`, tt.uuidAfterAnswer)
				}
				return "[]"
			})
			var out strings.Builder
			app := &cli.App{Prog: "holdfast", Commands: []*cli.Command{Command()}, Env: cli.Env{
				In: in, InTTY: true, Out: &out, Err: &out, Transport: controller, Now: time.Now,
				Getenv: func(string) string { return "" }, Files: cli.Files{Root: t.TempDir()}}}
			app.Run(t.Context(), []string{"--disable-config", "volume", "delete", "db"})
			if isDeleted != tt.wantDeleted || !strings.Contains(out.String(), "Continue? [y/N]") {
				t.Errorf("deleted = %v, want %v after a question; output:\n%s", isDeleted, tt.wantDeleted, &out)
			}
		})
	}
}
