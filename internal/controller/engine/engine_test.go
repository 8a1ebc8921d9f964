package engine

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/mem"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func start(t *testing.T, disk *mem.Disk, holder string, now func() time.Time) *Engine {
	t.Helper()
	e, err := Open(t.Context(), Config{Store: disk.Open(), Holder: holder, Log: slog.New(slog.DiscardHandler), Now: now,
		NewUUID: uuid.NewString, LeaseTTL: time.Minute})
	if err != nil {
		t.Fatalf("open: %v", err)
	}
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- e.Run(ctx) }()
	t.Cleanup(func() { stop(); <-done })
	return e
}

func put(name string) func(*model.Tx) error {
	return func(tx *model.Tx) error {
		tx.PutKeyValueStore(&model.KeyValueStore{Name: name, Props: map[string]string{"k": "v"}})
		return nil
	}
}

func has(w *model.World, name string) bool {
	_, ok := w.KeyValueStores.Get(name)
	return ok
}

// TestFailedChangeLeavesNoTrace checks that an error or a panic in one change affects neither the state nor
// the other changes of its batch.
func TestFailedChangeLeavesNoTrace(t *testing.T) {
	e := start(t, mem.NewDisk(), "a", time.Now)
	refused := errors.New("refused")
	var wg sync.WaitGroup
	for i := range 50 {
		wg.Go(func() {
			name := fmt.Sprintf("kv%02d", i)
			_, err := e.Do(t.Context(), "test", func(tx *model.Tx) error {
				_ = put(name)(tx)
				switch i % 3 {
				case 1:
					return refused
				case 2:
					panic("bug")
				}
				return nil
			})
			var p *PanicError
			if expected := []bool{err == nil, errors.Is(err, refused), errors.As(err, &p)}; !expected[i%3] {
				t.Errorf("change %d returned %v", i, err)
			}
		})
	}
	wg.Wait()
	for i := range 50 {
		if got := has(e.World(), fmt.Sprintf("kv%02d", i)); got != (i%3 == 0) {
			t.Errorf("after change %d: object exists = %v", i, got)
		}
	}
}

// TestFullDisk checks that a change that cannot be stored fails with a correction and stays invisible, and
// that the next change succeeds.
func TestFullDisk(t *testing.T) {
	disk := mem.NewDisk()
	e := start(t, disk, "a", time.Now)
	disk.Inject(mem.Fault{Err: store.ErrFull})
	_, err := e.Do(t.Context(), "test", put("lost"))
	if f, ok := apierror.As(err); !ok || f.Correction == "" || !errors.Is(err, store.ErrFull) {
		t.Fatalf("with a full disk, got %v", err)
	}
	if has(e.World(), "lost") {
		t.Error("a change that was not stored is visible")
	}
	if _, err := e.Do(t.Context(), "test", put("kept")); err != nil || !has(e.World(), "kept") {
		t.Errorf("the next change failed: %v", err)
	}
}

// TestUnknownOutcome checks that after a write with an unknown outcome, the engine shows the actual content
// of the database.
func TestUnknownOutcome(t *testing.T) {
	for _, written := range []bool{true, false} {
		disk := mem.NewDisk()
		e := start(t, disk, "a", time.Now)
		disk.Inject(mem.Fault{Err: store.ErrUnknownOutcome, Written: written})
		if _, err := e.Do(t.Context(), "test", put("maybe")); err == nil {
			t.Error("an unknown outcome was reported as success")
		}
		if has(e.World(), "maybe") != written {
			t.Errorf("written = %v, visible = %v", written, !written)
		}
		if _, err := e.Do(t.Context(), "test", put("next")); err != nil {
			t.Errorf("the next change failed: %v", err)
		}
	}
}

// TestDeposed checks that a controller makes no changes after another one has taken its lease.
func TestDeposed(t *testing.T) {
	disk := mem.NewDisk()
	var mu sync.Mutex
	clock := time.Unix(1000, 0)
	now := func() time.Time { mu.Lock(); defer mu.Unlock(); return clock }
	first := start(t, disk, "a", now)
	if _, err := first.Do(t.Context(), "test", put("before")); err != nil {
		t.Fatal(err)
	}
	mu.Lock()
	clock = clock.Add(time.Hour)
	mu.Unlock()
	second := start(t, disk, "b", now)
	if second.Epoch() <= first.Epoch() || !has(second.World(), "before") {
		t.Errorf("the second controller has epoch %d, the first had %d", second.Epoch(), first.Epoch())
	}
	if _, err := first.Do(t.Context(), "test", put("after")); err == nil || !first.Deposed() {
		t.Errorf("the deposed controller returned %v", err)
	}
	if _, err := second.Do(t.Context(), "test", put("own")); err != nil || has(second.World(), "after") {
		t.Errorf("the new controller returned %v", err)
	}
}

// TestRestart checks that every acknowledged change is stored.
func TestRestart(t *testing.T) {
	disk := mem.NewDisk()
	e := start(t, disk, "a", time.Now)
	for i := range 20 {
		if _, err := e.Do(t.Context(), "test", put(fmt.Sprintf("kv%02d", i))); err != nil {
			t.Fatal(err)
		}
	}
	snap, err := disk.Open().Load(t.Context())
	if err != nil || snap.Rev != e.World().Rev {
		t.Fatalf("stored revision %d, visible revision %d: %v", snap.Rev, e.World().Rev, err)
	}
	if n := len(e.Journal()); n != 20 {
		t.Errorf("the journal has %d entries, want 20", n)
	}
}

// TestCanceledChangeEndsBeforeDoReturns checks that a caller that stops waiting can read the variables that its
// function writes, and that a canceled change that is still queued never runs.
func TestCanceledChangeEndsBeforeDoReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := start(t, mem.NewDisk(), "a", time.Now)
		ctx, cancel := context.WithCancel(t.Context())
		do := func(fn func(*model.Tx) error) chan error {
			returned := make(chan error, 1)
			go func() {
				_, err := e.Do(ctx, "test", fn)
				returned <- err
			}()
			synctest.Wait()
			return returned
		}
		release := make(chan struct{})
		running := do(func(*model.Tx) error {
			<-release
			return nil
		})
		queued := do(put("queued"))

		cancel()
		synctest.Wait()
		if len(running) > 0 {
			t.Error("Do returned while its function was running")
		}
		if err := <-queued; !errors.Is(err, context.Canceled) {
			t.Errorf("the queued change returned %v", err)
		}
		close(release)
		<-running
		synctest.Wait()
		if has(e.World(), "queued") {
			t.Error("the queued change ran after Do had returned")
		}
	})
}
