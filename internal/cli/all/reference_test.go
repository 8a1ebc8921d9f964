package all_test

import (
	"os"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/cli/all"
	"github.com/holdfast-storage/holdfast/internal/cli/reference"
)

// TestReference checks that the reference documentation matches the commands. With -update, it regenerates
// the files.
func TestReference(t *testing.T) {
	for path, want := range map[string]string{
		"../../../docs/reference/commands.md": reference.Markdown(all.Commands()),
		"../../../docs/man/holdfast.1":        reference.Man(all.Commands()),
	} {
		if *update {
			if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
			continue
		}
		if got, err := os.ReadFile(path); err != nil || string(got) != want {
			t.Errorf("%s is out of date (%v); run make docs", path, err)
		}
	}
}
