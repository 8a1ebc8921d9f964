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

func fileNames(t *testing.T, dir string) (out []string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if info, err := e.Info(); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s is readable by other users: %v, %v", e.Name(), info, err)
		}
		out = append(out, e.Name())
	}
	return out
}

func TestScheduler(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "by-hand.json"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	broken := false
	scheduler := pitr.Scheduler{
		Archive:  pitr.Directory(dir),
		Interval: 24 * time.Hour,
		Keep:     2,
		Export: func(_ context.Context, w io.Writer) error {
			if broken {
				return errors.New("no space left on device")
			}
			_, err := fmt.Fprint(w, "{}")
			return err
		},
	}
	now := time.Date(2027, 1, 1, 3, 0, 0, 0, time.UTC)
	future := []string{"automatic-20270102T030100Z.json", "automatic-20270103T030100Z.json", "by-hand.json"}
	for _, step := range []struct {
		name   string
		after  time.Duration
		broken bool
		want   []string
	}{
		{"first backup", 0, false, []string{"automatic-20270101T030000Z.json", "by-hand.json"}},
		{"not due", 23 * time.Hour, false, []string{"automatic-20270101T030000Z.json", "by-hand.json"}},
		{"a failed backup leaves no file and deletes none", time.Hour, true,
			[]string{"automatic-20270101T030000Z.json", "by-hand.json"}},
		{
			"second backup", time.Minute, false,
			[]string{"automatic-20270101T030000Z.json", "automatic-20270102T030100Z.json", "by-hand.json"},
		},
		{"the oldest backup is deleted", 24 * time.Hour, false,
			[]string{"automatic-20270102T030100Z.json", "automatic-20270103T030100Z.json", "by-hand.json"}},
		{"the clock was set back", -240 * time.Hour, false,
			append([]string{"automatic-20261224T030100Z.json"}, future...)},
		{"not due after that", time.Hour, false, append([]string{"automatic-20261224T030100Z.json"}, future...)},
		{"backups with a future time are kept", 23 * time.Hour, false,
			append([]string{"automatic-20261224T030100Z.json", "automatic-20261225T030100Z.json"}, future...)},
	} {
		now, broken = now.Add(step.after), step.broken
		if _, err := scheduler.BackupIfDue(t.Context(), now); (err != nil) != step.broken {
			t.Errorf("%s: %v", step.name, err)
		}
		if diff := cmp.Diff(step.want, fileNames(t, dir)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", step.name, diff)
		}
	}
}

func TestOutdatedBackupIsReplacedOnce(t *testing.T) {
	now := time.Date(2027, 1, 1, 3, 0, 0, 0, time.UTC)
	s := pitr.Scheduler{Archive: pitr.Directory(t.TempDir()), Interval: 24 * time.Hour, Keep: 7,
		Outdated: now.Add(90 * time.Minute), Export: func(context.Context, io.Writer) error { return nil }}
	for hour, want := range []bool{true, false, true, false} {
		name, err := s.BackupIfDue(t.Context(), now.Add(time.Duration(hour)*time.Hour))
		if err != nil || (name != "") != want {
			t.Errorf("hour %d: backup %q, %v; want one: %v", hour, name, err, want)
		}
	}
}
