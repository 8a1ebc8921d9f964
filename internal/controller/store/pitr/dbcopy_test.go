package pitr_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/internal/controller/store/pitr"
)

func names(t *testing.T, dir string) (out []string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if info, err := e.Info(); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("others can read %s: %v, %v", e.Name(), info, err)
		}
		out = append(out, e.Name())
	}
	return out
}

func TestKeeper(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "by-hand.json"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	broken := false
	k := pitr.Keeper{Archive: pitr.Directory(dir), Every: 24 * time.Hour, Keep: 2, Export: func(_ context.Context, w io.Writer) error {
		if broken {
			return errors.New("no space left on device")
		}
		_, err := fmt.Fprint(w, "{}")
		return err
	}}
	now := time.Date(2027, 1, 1, 3, 0, 0, 0, time.UTC)
	for _, step := range []struct {
		what   string
		after  time.Duration
		broken bool
		want   []string
	}{
		{"the first", 0, false, []string{"automatic-20270101T030000Z.json", "by-hand.json"}},
		{"not due", 23 * time.Hour, false, []string{"automatic-20270101T030000Z.json", "by-hand.json"}},
		{"one that fails leaves nothing, and the others stay", time.Hour, true, []string{"automatic-20270101T030000Z.json", "by-hand.json"}},
		{"the second", time.Minute, false, []string{"automatic-20270101T030000Z.json", "automatic-20270102T030100Z.json", "by-hand.json"}},
		{"the oldest goes", 24 * time.Hour, false, []string{"automatic-20270102T030100Z.json", "automatic-20270103T030100Z.json", "by-hand.json"}},
		{"the clock was set back", -240 * time.Hour, false, []string{"automatic-20261224T030100Z.json", "automatic-20270103T030100Z.json", "by-hand.json"}},
	} {
		now, broken = now.Add(step.after), step.broken
		if _, err := k.Once(t.Context(), now); (err != nil) != step.broken {
			t.Errorf("%s: %v", step.what, err)
		}
		if diff := cmp.Diff(step.want, names(t, dir)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", step.what, diff)
		}
	}
}
