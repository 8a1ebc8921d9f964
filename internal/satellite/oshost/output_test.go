//go:build linux

package oshost

import (
	"io"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// TestOpenOutput checks that the output of a failed command never appears complete, and that Close stops a
// command.
func TestOpenOutput(t *testing.T) {
	for script, wantErr := range map[string]string{
		"printf yy":                          "",
		"printf yy; echo broken >&2; exit 1": "broken",
		"yes yy":                             "",
	} {
		r, err := New().OpenOutput(t.Context(), hostio.Command("sh", "-c", script))
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(io.LimitReader(r, 100))
		wrongText := err != nil && !strings.Contains(err.Error(), wantErr)
		if !strings.HasPrefix(string(got), "yy") || (err == nil) != (wantErr == "") || wrongText {
			t.Errorf("%s: %q, %v", script, got, err)
		}
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	}
}
