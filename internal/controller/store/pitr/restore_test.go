package pitr_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/dbadmin"
	"github.com/holdfast-storage/holdfast/internal/controller/store/pitr"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// recordHistory writes the backups and change log of a database whose only record changes every minute for
// two days.
func recordHistory(t *testing.T, dir string) (start time.Time) {
	t.Helper()
	start = time.Now()
	ctx, stop := context.WithCancel(t.Context())
	changeLog, done := &pitr.ChangeLog{Dir: dir, Log: slog.New(slog.DiscardHandler)}, make(chan struct{})
	go func() { defer close(done); changeLog.Run(ctx) }()
	state := store.Snapshot{}
	scheduler := pitr.Scheduler{
		Archive:  pitr.Directory(dir),
		Interval: 12 * time.Hour,
		Keep:     3,
		Export:   func(_ context.Context, w io.Writer) error { return dbadmin.Write(w, state, time.Now()) },
	}
	for minute := range 2 * 24 * 60 {
		data := fmt.Appendf(nil, `{"minute":%d}`, minute)
		state.Rev++
		state.Records = []store.Record{{Kind: "thing", Key: "k", Rev: state.Rev, Data: data}}
		changeLog.Append(state.Rev, time.Now(), []store.Change{{
			Kind: "thing",
			Key:  "k",
			Data: data,
		}, {Kind: "thing", Key: "gone"}})
		if _, err := scheduler.BackupIfDue(ctx, time.Now()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // simulated time
	}
	stop()
	<-done
	return start
}

// TestRestore checks that the state at any time since the oldest backup can be restored, and that other times
// are reported as errors.
func TestRestore(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		start := recordHistory(t, dir)
		for _, minute := range []int{24*60 + 1, 40 * 60, 48*60 - 1} {
			got, err := pitr.Restore(dir, start.Add(time.Duration(minute)*time.Minute+30*time.Second), dbadmin.Read)
			want := fmt.Sprintf(`{"minute":%d}`, minute)
			dataMatches := len(got.Records) == 1 && string(got.Records[0].Data) == want
			if err != nil || got.Rev != uint64(minute+1) || !dataMatches {
				t.Errorf("after %d minutes: %v, %+v", minute, err, got)
			}
		}
		if _, err := pitr.Restore(dir, start.Add(-time.Second), dbadmin.Read); err == nil {
			t.Error("restoring to a time before the first change succeeded")
		}
		files, err := filepath.Glob(filepath.Join(dir, "changes-*"))
		if err != nil || len(files) != 2 {
			t.Fatalf("change log files = %v, %v", files, err)
		}
		// Without the first day's log and the later backups, there is a gap after the oldest backup.
		backups, err := filepath.Glob(filepath.Join(dir, "automatic-*"))
		if err != nil || len(backups) != 3 {
			t.Fatalf("backups = %v, %v", backups, err)
		}
		for _, path := range append(backups[1:], files[0]) {
			if err := os.Remove(path); err != nil {
				t.Fatal(err)
			}
		}
		_, err = pitr.Restore(dir, start.Add(47*time.Hour), dbadmin.Read)
		if f, ok := apierror.As(err); !ok || !strings.Contains(f.Cause, "are not in this host's change log") {
			t.Errorf("restoring across a gap returned %v", err)
		}
	})
}
