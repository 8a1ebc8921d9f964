package dbserver

import (
	"context"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// FailureSuite tests a store against failures of its server. Every backend that uses a server runs it. Open
// opens an empty store, and OpenAt opens the same store through another address. IsCommit reports whether a
// request commits a write.
type FailureSuite struct {
	Server   *Server
	Open     func(t *testing.T) store.Store
	OpenAt   func(t *testing.T, addr string) store.Store
	IsCommit func(request []byte) bool
}

var sampleChanges = []store.Change{{Kind: "k", Key: "a", Data: []byte("1")}}

// Run runs the tests.
func (s FailureSuite) Run(t *testing.T) {
	t.Run("a write waits for a restarting server", s.testRestart)
	t.Run("a write times out on a hanging server", s.testHang)
	t.Run("a lost response does not duplicate a write", s.testLostResponse)
}

func acquireLease(t *testing.T, st store.Store, holder string, now time.Time) store.Lease {
	t.Helper()
	l, err := st.Lead(t.Context(), holder, now, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func wantOneRecord(t *testing.T, st store.Store) {
	t.Helper()
	if snap, err := st.Load(t.Context()); err != nil || snap.Rev != 1 || len(snap.Records) != 1 {
		t.Errorf("loaded %+v, %v; want one record at revision 1", snap, err)
	}
}

func (s FailureSuite) testRestart(t *testing.T) {
	st := s.Open(t)
	l := acquireLease(t, st, "a", time.Now())
	s.Server.Kill()
	done := make(chan error, 1)
	go func() {
		_, err := st.Apply(t.Context(), l, 0, sampleChanges)
		done <- err
	}()
	s.Server.Start()
	if err := <-done; err != nil {
		t.Fatalf("the waiting write failed: %v", err)
	}
	wantOneRecord(t, st)
}

func (s FailureSuite) testHang(t *testing.T) {
	s.Open(t)
	p := NewProxy(t, s.Server.Addr, s.IsCommit)
	st := s.OpenAt(t, p.Addr)
	now := time.Now()
	l := acquireLease(t, st, "a", now)
	p.Hang.Store(true)
	defer p.Hang.Store(false)
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	_, err := st.Apply(ctx, l, 0, sampleChanges)
	if took := time.Since(now); err == nil || took > 5*time.Second {
		t.Errorf("got %v after %s", err, took)
	}
	acquireLease(t, s.OpenAt(t, s.Server.Addr), "b", now.Add(2*time.Hour))
}

func (s FailureSuite) testLostResponse(t *testing.T) {
	st := s.Open(t)
	l := acquireLease(t, st, "a", time.Now())
	p := NewProxy(t, s.Server.Addr, s.IsCommit)
	proxied := s.OpenAt(t, p.Addr)
	p.DropResponse.Store(true)
	if _, err := proxied.Apply(t.Context(), l, 0, sampleChanges); err != nil {
		t.Fatal(err)
	}
	if p.DropResponse.Load() {
		t.Error("no response was lost, so this test proves nothing")
	}
	wantOneRecord(t, st)
}
