package engine

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/mem"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// partitionedStore is a store that one controller cannot reach while unreachable is set.
type partitionedStore struct {
	store.Store
	unreachable atomic.Bool
}

func (d *partitionedStore) Lead(
	ctx context.Context, holder string, now time.Time, ttl time.Duration,
) (store.Lease, error) {
	if d.unreachable.Load() {
		return store.Lease{}, errors.New("no response")
	}
	return d.Store.Lead(ctx, holder, now, ttl)
}

// startLeader opens an engine for use with simulated time, and runs it until stop is called.
func startLeader(t *testing.T, s store.Store, holder string) (e *Engine, stop func()) {
	t.Helper()
	e, err := Open(t.Context(), Config{Store: s, Holder: holder, Log: slog.New(slog.DiscardHandler), Now: time.Now,
		NewUUID: uuid.NewString, LeaseTTL: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- e.Run(ctx) }()
	return e, func() { cancel(); <-done }
}

// TestDeposedControllerDoesNotReacquire checks that a replaced controller does not take the lease again when
// its successor dies. It would block all other controllers without doing any work.
func TestDeposedControllerDoesNotReacquire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := mem.NewDisk()
		old := &partitionedStore{Store: disk.Open()}
		a, stopA := startLeader(t, old, "a")
		defer stopA()
		old.unreachable.Store(true)
		time.Sleep(2 * time.Minute)
		if a.CanInstruct() == nil {
			t.Error("the engine claims to lead although its lease has expired")
		}
		b := disk.Open()
		if _, err := b.Lead(t.Context(), "b", time.Now(), time.Minute); err != nil {
			t.Fatal(err)
		}
		old.unreachable.Store(false)
		time.Sleep(30 * time.Second)
		if !a.Deposed() || a.CanInstruct() == nil {
			t.Error("the old controller has not noticed that it was replaced")
		}
		time.Sleep(10 * time.Minute) // b dies
		if _, err := disk.Open().Lead(t.Context(), "c", time.Now(), time.Minute); err != nil {
			t.Errorf("the next controller cannot lead: %v", err)
		}
	})
}

// TestExpiredLeaseReloadsState checks that a controller that reacquires an expired lease sees the changes
// that another controller made in the meantime.
func TestExpiredLeaseReloadsState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := mem.NewDisk()
		old := &partitionedStore{Store: disk.Open()}
		a, stopA := startLeader(t, old, "a")
		defer stopA()
		old.unreachable.Store(true)
		time.Sleep(2 * time.Minute)
		b, stopB := startLeader(t, disk.Open(), "b")
		if _, err := b.Do(t.Context(), "test", put("meanwhile")); err != nil {
			t.Fatal(err)
		}
		stopB()
		old.unreachable.Store(false)
		time.Sleep(time.Minute)
		if a.CanInstruct() != nil || !has(a.World(), "meanwhile") {
			t.Errorf("CanInstruct() = %v, sees the other controller's change: %v",
				a.CanInstruct(), has(a.World(), "meanwhile"))
		}
	})
}

// TestUnknownOutcomeNotifiesListeners checks that a change that may have been stored is not applied twice,
// and that listeners are notified.
func TestUnknownOutcomeNotifiesListeners(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := mem.NewDisk()
		e, err := Open(t.Context(), Config{
			Store:    disk.Open(),
			Holder:   "a",
			Log:      slog.New(slog.DiscardHandler),
			Now:      time.Now,
			NewUUID:  uuid.NewString,
			LeaseTTL: time.Minute,
		})
		if err != nil {
			t.Fatal(err)
		}
		all := 0
		e.Listen(func(_, _ *model.World, touched model.Touched) {
			if touched.All {
				all++
			}
		})
		disk.Inject(mem.Fault{Err: store.ErrUnknownOutcome, Written: true})
		results := make(chan error, 2)
		for _, n := range []string{"one", "two"} {
			go func() {
				_, err := e.Do(t.Context(), "test", put(n))
				results <- err
			}()
		}
		synctest.Wait() // both are waiting and share one commit
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- e.Run(ctx) }()
		for range 2 {
			if err := <-results; err == nil {
				t.Error("an unknown outcome was reported as success")
			}
		}
		hasBoth := has(e.World(), "one") && has(e.World(), "two")
		if all != 1 || !hasBoth || e.World().Rev != 1 {
			t.Errorf("listeners were notified %d times; revision %d", all, e.World().Rev)
		}
		cancel()
		<-done
	})
}

// TestLostRecordsEnterSafeMode checks that a controller with an incomplete database accepts changes but sends
// no instructions to the nodes.
func TestLostRecordsEnterSafeMode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := mem.NewDisk()
		disk.Corrupt("node", "ALPHA", "bit rot")
		e, stop := startLeader(t, disk.Open(), "a")
		defer stop()
		if e.CanInstruct() == nil || e.World().ControllerStatus().SafeModeReason == "" || e.CheckWritable() != nil {
			t.Errorf("CanInstruct() = %v, safe mode reason: %q, CheckWritable() = %v",
				e.CanInstruct(), e.World().ControllerStatus().SafeModeReason, e.CheckWritable())
		}
		if err := e.LeaveSafeMode(t.Context(), "an operator"); err != nil || e.CanInstruct() != nil {
			t.Errorf("LeaveSafeMode() = %v, CanInstruct() = %v", err, e.CanInstruct())
		}
	})
}

// TestFailedRenewalIsReported checks that a database problem is reported before the lease expires.
func TestFailedRenewalIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &partitionedStore{Store: mem.NewDisk().Open()}
		e, stop := startLeader(t, s, "a")
		defer stop()
		if err := e.CheckWritable(); err != nil {
			t.Error(err)
		}
		s.unreachable.Store(true)
		time.Sleep(30 * time.Second)
		if e.CanInstruct() != nil || e.CheckWritable() == nil {
			t.Errorf("CanInstruct() = %v, CheckWritable() = %v", e.CanInstruct(), e.CheckWritable())
		}
		s.unreachable.Store(false)
		time.Sleep(30 * time.Second)
		if err := e.CheckWritable(); err != nil {
			t.Error(err)
		}
	})
}
