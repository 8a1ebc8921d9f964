//go:build linux

package oshost

import (
	"io"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// TestOpenOutput: the output of a command that failed never looks complete, and closing ends a command.
func TestOpenOutput(t *testing.T) {
	for script, wantErr := range map[string]string{"printf yy": "", "printf yy; echo broken >&2; exit 1": "broken", "yes yy": ""} {
		r, err := New().OpenOutput(t.Context(), hostio.Command("sh", "-c", script))
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(io.LimitReader(r, 100))
		if !strings.HasPrefix(string(got), "yy") || (err == nil) != (wantErr == "") || err != nil && !strings.Contains(err.Error(), wantErr) {
			t.Errorf("%s: %q, %v", script, got, err)
		}
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	}
}
