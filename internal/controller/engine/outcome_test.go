package engine

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/mem"
)

// delayingStore delays the first write until deliver is called, and fails loads on demand.
type delayingStore struct {
	partitionedStore
	deliver    func()
	unreadable atomic.Bool
}

func (d *delayingStore) Apply(ctx context.Context, l store.Lease, base uint64, cs []store.Change) (uint64, error) {
	if d.deliver != nil {
		return d.Store.Apply(ctx, l, base, cs)
	}
	d.deliver = func() { _, _ = d.Store.Apply(ctx, l, base, cs) }
	return 0, store.ErrUnknownOutcome
}

func (d *delayingStore) Load(ctx context.Context) (store.Snapshot, error) {
	if d.unreadable.Load() {
		return store.Snapshot{}, errors.New("no response")
	}
	return d.Store.Load(ctx)
}

func TestLateWriteCannotFollowTheReadBack(t *testing.T) {
	disk := mem.NewDisk()
	s := &delayingStore{partitionedStore: partitionedStore{Store: disk.Open()}}
	e, stop := startLeader(t, s, "a")
	defer stop()
	if _, err := e.Do(t.Context(), "test", put("late")); err == nil || MayBeStored(err) {
		t.Fatalf("got %v, want a definite failure", err)
	}
	s.deliver()
	snap, err := disk.Open().Load(t.Context())
	if err != nil || snap.Rev != e.World().Rev || len(snap.Records) > 0 {
		t.Errorf("the database has %+v, the engine revision %d: %v", snap, e.World().Rev, err)
	}
}

func TestFailedReloadIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := mem.NewDisk()
		s := &delayingStore{partitionedStore: partitionedStore{Store: disk.Open()}}
		a, stopA := startLeader(t, s, "a")
		defer stopA()
		s.unreachable.Store(true)
		time.Sleep(2 * time.Minute)
		b, stopB := startLeader(t, disk.Open(), "b")
		if _, err := b.Do(t.Context(), "test", put("meanwhile")); err != nil {
			t.Fatal(err)
		}
		stopB()
		s.unreadable.Store(true)
		s.unreachable.Store(false)
		time.Sleep(time.Minute)
		if a.CanInstruct() == nil {
			t.Error("the engine leads with stale state")
		}
		s.unreadable.Store(false)
		time.Sleep(time.Minute)
		if a.CanInstruct() != nil || !has(a.World(), "meanwhile") {
			t.Errorf("CanInstruct() = %v, has reloaded: %v", a.CanInstruct(), has(a.World(), "meanwhile"))
		}
	})
}

func TestUnknownOutcomeOutranksLostLease(t *testing.T) {
	disk := mem.NewDisk()
	e := start(t, disk, "a", time.Now)
	disk.Inject(mem.Fault{Err: store.FinalError(store.ErrDeposed, true), Written: true})
	_, err := e.Do(t.Context(), "test", put("stored"))
	if !MayBeStored(err) || !strings.Contains(err.Error(), "whether the change was stored") || !e.Deposed() {
		t.Errorf("got %v, deposed: %v", err, e.Deposed())
	}
}
