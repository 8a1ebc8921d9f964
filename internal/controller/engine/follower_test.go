package engine

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/uuid"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/mem"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// takeOver claims the lease for the follower's controller, and runs its engine until stop is called.
func takeOver(t *testing.T, f *Follower) (e *Engine, stop func()) {
	t.Helper()
	seen, _, err := f.db.Leader(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	lease, err := store.Claim(t.Context(), f.db, seen, uuid.NewString(), time.Now(), time.Second)
	if err != nil {
		t.Fatal(err)
	}
	e, err = TakeOver(t.Context(), Config{Log: slog.New(slog.DiscardHandler), Now: time.Now,
		NewUUID: uuid.NewString, LeaseTTL: time.Second}, lease, f)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- e.Run(ctx) }()
	return e, func() { cancel(); <-done }
}

func putStores(prefix string, n int) func(*model.Tx) error {
	return func(tx *model.Tx) error {
		for i := range n {
			tx.PutKeyValueStore(&model.KeyValueStore{Name: fmt.Sprint(prefix, " ", i)})
		}
		return nil
	}
}

func mustDo(t *testing.T, e *Engine, actor string, fn func(*model.Tx) error) {
	t.Helper()
	if _, err := e.Do(t.Context(), actor, fn); err != nil {
		t.Fatal(err)
	}
}

// TestFollower checks that a standby ends up with the leader's state, and loads it again only if it must.
func TestFollower(t *testing.T) {
	for _, tc := range []struct {
		name     string
		change   func(*testing.T, *Engine)
		wantLoad bool
	}{
		{"no change", func(*testing.T, *Engine) {}, false},
		{"changes with and without an actor", func(t *testing.T, e *Engine) {
			mustDo(t, e, "", putStores("a", 3))
			mustDo(t, e, "user", func(tx *model.Tx) error { tx.DeleteKeyValueStore("first 0"); return nil })
		}, false},
		{"more changes than are shown", func(t *testing.T, e *Engine) {
			mustDo(t, e, "user", putStores("a", 70))
		}, false},
		{"more changes than are listed", func(t *testing.T, e *Engine) {
			mustDo(t, e, "user", putStores("a", maxFollowedChanges+1))
		}, true},
		{"more revisions than the journal holds", func(t *testing.T, e *Engine) {
			for i := range journalLength {
				mustDo(t, e, "user", putStores(fmt.Sprint(i), 1))
			}
		}, true},
		{"a write with an unknown outcome", func(t *testing.T, e *Engine) {
			e.unresolved.Store(true)
			time.Sleep(time.Second) // simulated time, in which the engine fences the write
			if e.World().Rev != 2 {
				t.Fatalf("revision %d", e.World().Rev)
			}
		}, false},
		{"safe mode", func(t *testing.T, e *Engine) {
			if err := e.EnterSafeMode(t.Context(), "a reason"); err != nil {
				t.Fatal(err)
			}
		}, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				disk := mem.NewDisk()
				leader, stop := takeOver(t, NewFollower(disk.Open()))
				mustDo(t, leader, "user", putStores("first", 2))
				f := NewFollower(disk.Open())
				if loaded, err := f.Update(t.Context()); !loaded || err != nil || f.Loading() {
					t.Fatalf("first update: loaded %v, %v", loaded, err)
				}
				tc.change(t, leader)
				if loaded, err := f.Update(t.Context()); loaded != tc.wantLoad || err != nil {
					t.Errorf("loaded %v, want %v; %v", loaded, tc.wantLoad, err)
				}
				mustDo(t, leader, "user", putStores("last", 1))
				stop()
				successor, stop := takeOver(t, f)
				defer stop()
				if diff := cmp.Diff(contentOf(leader), contentOf(successor)); diff != "" {
					t.Errorf("state (-leader +successor):\n%.2000s", diff)
				}
			})
		})
	}
}

func contentOf(e *Engine) []any {
	w := e.World()
	return []any{w.Rev, slices.Collect(w.KeyValueStores.All), w.ControllerStatus().SafeModeReason, e.Journal()}
}

// TestFollowerNoticesAnotherHistory replaces the database by one that has reached a later revision with other
// changes, as after a restore.
func TestFollowerNoticesAnotherHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := &struct{ *mem.Store }{}
		f := NewFollower(db)
		for i, name := range []string{"lost", "restored"} {
			db.Store = mem.New()
			e, stop := takeOver(t, NewFollower(db.Store))
			for n := range i + 1 {
				time.Sleep(time.Millisecond) // simulated time
				mustDo(t, e, "user", putStores(fmt.Sprint(name, n), 1))
			}
			stop()
			if loaded, err := f.Update(t.Context()); !loaded || err != nil {
				t.Errorf("%s database: loaded %v, %v", name, loaded, err)
			}
		}
	})
}

// unviewableStore cannot read single records.
type unviewableStore struct{ *mem.Store }

func (unviewableStore) View(context.Context, func(uint64, store.ReadFunc) error) error {
	return io.ErrUnexpectedEOF
}

func TestTakeOverLoadsIfItCannotCatchUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := mem.NewDisk()
		f := NewFollower(unviewableStore{disk.Open()})
		if _, err := f.Update(t.Context()); err != nil {
			t.Fatal(err)
		}
		leader, stop := takeOver(t, NewFollower(disk.Open()))
		mustDo(t, leader, "user", putStores("a", 1))
		stop()
		successor, stop := takeOver(t, f)
		defer stop()
		if diff := cmp.Diff(contentOf(leader), contentOf(successor)); diff != "" {
			t.Errorf("state (-leader +successor):\n%s", diff)
		}
	})
}

// slowStore takes much longer to load than a lease lasts.
type slowStore struct{ *mem.Store }

func (s slowStore) Load(ctx context.Context) (store.Snapshot, error) {
	time.Sleep(time.Minute) // simulated time
	return s.Store.Load(ctx)
}

func TestLeaseIsRenewedWhileLoading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, stop := takeOver(t, NewFollower(slowStore{mem.New()}))
		defer stop()
		if err := e.CheckCurrent(); err != nil {
			t.Errorf("after loading: %v", err)
		}
	})
}

func TestLateRenewalKeepsEpochAndState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &partitionedStore{Store: mem.New()}
		e, stop := startLeader(t, s, "a")
		defer stop()
		epoch, world := e.Epoch(), e.World()
		s.unreachable.Store(true)
		time.Sleep(5 * time.Minute)
		s.unreachable.Store(false)
		time.Sleep(time.Minute)
		if e.CheckCurrent() != nil || e.Epoch() != epoch || e.World() != world {
			t.Errorf("CheckCurrent() = %v; epoch %d, was %d; reloaded: %v", e.CheckCurrent(), e.Epoch(), epoch,
				e.World() != world)
		}
	})
}
