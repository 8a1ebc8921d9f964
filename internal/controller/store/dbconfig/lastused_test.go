package dbconfig

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/platform/config"
)

// TestFormerMemberDoesNotStart checks that a former member does not start on its old SQLite file. Clients
// that still list the host would see a stale cluster.
func TestFormerMemberDoesNotStart(t *testing.T) {
	dir := t.TempDir()
	c, err := loadSettings([]string{"-c", dir, "--set", "db.path=" + filepath.Join(dir, "holdfast.db")})
	if err != nil {
		t.Fatal(err)
	}
	if err := RecordLastUsed(c); err != nil {
		t.Fatal(err)
	}
	if err := MemberDir(c).Create("alpha", "127.0.0.1"); err != nil {
		t.Fatal(err)
	}
	if err := CheckLastUsed(t.Context(), c); err != nil {
		t.Errorf("a new member does not start: %v", err)
	}
	if err := RecordLastUsed(c); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(string(MemberDir(c))); err != nil {
		t.Fatal(err)
	}
	if err := CheckLastUsed(t.Context(), c); err == nil || !strings.Contains(err.Error(), "no longer a member") {
		t.Errorf("CheckLastUsed without the member directory = %v", err)
	}
}

func loadSettings(args []string) (*config.Controller, error) {
	return config.LoadController(config.Input{Args: args, Getenv: os.Getenv, ReadFile: os.ReadFile, Stat: os.Stat})
}
