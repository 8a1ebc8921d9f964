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
)

// kept is a database of one record that changes every minute for two days, with copies and changes.
func kept(t *testing.T, dir string) (begun time.Time) {
	t.Helper()
	begun = time.Now()
	ctx, stop := context.WithCancel(t.Context())
	diary, done := &pitr.Diary{Dir: dir, Log: slog.New(slog.DiscardHandler)}, make(chan struct{})
	go func() { defer close(done); diary.Run(ctx) }()
	state := store.Snapshot{}
	copies := pitr.Keeper{Archive: pitr.Directory(dir), Every: 12 * time.Hour, Keep: 3, Export: func(_ context.Context, w io.Writer) error { return dbadmin.Write(w, state, time.Now()) }}
	for minute := range 2 * 24 * 60 {
		data := fmt.Appendf(nil, `{"minute":%d}`, minute)
		state.Rev++
		state.Records = []store.Record{{Kind: "thing", Key: "k", Rev: state.Rev, Data: data}}
		diary.Note(state.Rev, time.Now(), []store.Change{{Kind: "thing", Key: "k", Data: data}, {Kind: "thing", Key: "gone"}})
		if _, err := copies.Once(ctx, time.Now()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // simulated time
	}
	stop()
	<-done
	return begun
}

// TestRewind: the state of any moment since the oldest copy can be had again, and what cannot is
// told.
func TestRewind(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		begun := kept(t, dir)
		for _, minute := range []int{24*60 + 1, 40 * 60, 48*60 - 1} {
			got, err := pitr.Rewind(dir, begun.Add(time.Duration(minute)*time.Minute+30*time.Second), dbadmin.Read)
			if want := fmt.Sprintf(`{"minute":%d}`, minute); err != nil || got.Rev != uint64(minute+1) || len(got.Records) != 1 || string(got.Records[0].Data) != want {
				t.Errorf("after %d minutes: %v, %+v", minute, err, got)
			}
		}
		if _, err := pitr.Rewind(dir, begun.Add(-time.Second), dbadmin.Read); err == nil {
			t.Error("a moment before the first change can be had")
		}
		files, err := filepath.Glob(filepath.Join(dir, "changes-*"))
		if err != nil || len(files) != 2 {
			t.Fatalf("changes are in %v, %v", files, err)
		}
		// What is missing in between is not passed over.
		if err := os.Remove(files[0]); err != nil {
			t.Fatal(err)
		}
		_, err = pitr.Rewind(dir, begun.Add(47*time.Hour), dbadmin.Read)
		if f, ok := apierror.As(err); err != nil && (!ok || !strings.Contains(f.Cause, "were not written down")) {
			t.Error(err)
		}
	})
}
