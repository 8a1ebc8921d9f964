package sqlite

import (
	"errors"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// TestDeadHolder checks that the lease of a controller killed on this host is released immediately, but the
// lease of a controller on another host is not.
func TestDeadHolder(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a.db")
	open := func() *DB {
		d, err := Open(t.Context(), path, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
	now := time.Now()
	d := open()
	if freed, err := d.ReleaseDeadLease(t.Context()); freed || err != nil {
		t.Fatalf("a new database had a dead holder: %v, %v", freed, err)
	}
	if _, err := d.Lead(t.Context(), "first", now, time.Hour); err != nil {
		t.Fatal(err)
	}
	if freed, err := d.ReleaseDeadLease(t.Context()); freed || err != nil {
		t.Fatalf("a running holder was treated as dead: %v, %v", freed, err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}

	d = open()
	if freed, err := d.ReleaseDeadLease(t.Context()); !freed || err != nil {
		t.Fatalf("the dead holder was not detected: %v, %v", freed, err)
	}
	lease, err := d.Lead(t.Context(), "second", now, time.Hour)
	if err != nil || lease.Epoch != 2 {
		t.Fatalf("Lead = %+v, %v", lease, err)
	}
	// Simulate a holder on another host.
	d.lock.deadHolderEpoch = 0
	if _, err := d.Lead(t.Context(), "third", now, time.Hour); !errors.Is(err, store.ErrLeaseHeld) {
		t.Fatalf("a running holder was replaced: %v", err)
	}
	if freed, err := d.ReleaseDeadLease(t.Context()); freed || err != nil {
		t.Fatalf("a holder on another host was treated as dead: %v, %v", freed, err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
}
