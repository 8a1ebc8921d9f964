package dbserver

import (
	"context"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// Trouble is what befalls a server while a controller works on it; every back end that has
// one runs it. Open opens an empty store, Again the same one by another address. commit knows
// the requests that make a write valid.
type Trouble struct {
	Server *Server
	Open   func(t *testing.T) store.Store
	Again  func(t *testing.T, addr string) store.Store
	Commit func(request []byte) bool
}

var change = []store.Change{{Kind: "k", Key: "a", Data: []byte("1")}}

// Run runs the tests.
func (x Trouble) Run(t *testing.T) {
	t.Run("a change waits for a server that starts again", x.restart)
	t.Run("a change gives up a server that hangs", x.hang)
	t.Run("a lost answer is no second write", x.lostAnswer)
}

func lead(t *testing.T, st store.Store, holder string, now time.Time) store.Lease {
	t.Helper()
	l, err := st.Lead(t.Context(), holder, now, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func wantOne(t *testing.T, st store.Store) {
	t.Helper()
	if snap, err := st.Load(t.Context()); err != nil || snap.Rev != 1 || len(snap.Records) != 1 {
		t.Errorf("loaded %+v, %v; want one record at revision 1", snap, err)
	}
}

func (x Trouble) restart(t *testing.T) {
	st := x.Open(t)
	l := lead(t, st, "a", time.Now())
	x.Server.Kill()
	done := make(chan error, 1)
	go func() {
		_, err := st.Apply(t.Context(), l, 0, change)
		done <- err
	}()
	x.Server.Start()
	if err := <-done; err != nil {
		t.Fatalf("the change that waited: %v", err)
	}
	wantOne(t, st)
}

func (x Trouble) hang(t *testing.T) {
	x.Open(t)
	way := WayTo(t, x.Server.Addr, x.Commit)
	st := x.Again(t, way.Addr)
	now := time.Now()
	l := lead(t, st, "a", now)
	way.Hang.Store(true)
	defer way.Hang.Store(false)
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	_, err := st.Apply(ctx, l, 0, change)
	if took := time.Since(now); err == nil || took > 5*time.Second {
		t.Errorf("got %v after %s", err, took)
	}
	lead(t, x.Again(t, x.Server.Addr), "b", now.Add(2*time.Hour))
}

func (x Trouble) lostAnswer(t *testing.T) {
	st := x.Open(t)
	l := lead(t, st, "a", time.Now())
	way := WayTo(t, x.Server.Addr, x.Commit)
	far := x.Again(t, way.Addr)
	way.CutAnswer.Store(true)
	if _, err := far.Apply(t.Context(), l, 0, change); err != nil {
		t.Fatal(err)
	}
	if way.CutAnswer.Load() {
		t.Error("no answer was lost, so this test shows nothing")
	}
	wantOne(t, st)
}
