package store_test

import (
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// TestWatch: a leader whose clock is wrong is neither displaced while it lives, nor kept for
// ever when it is gone.
func TestWatch(t *testing.T) {
	const ttl = 4 * time.Second
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, clock := range []time.Duration{-time.Hour, 0, time.Hour} {
		var w store.Watch
		l := store.Lease{Epoch: 1, Holder: "a"}
		for i := range 10 { // it renews its lease
			at := now.Add(time.Duration(i) * time.Second)
			l.Until = at.Add(clock + ttl)
			if w.Gone(l, at, ttl) {
				t.Errorf("clock off by %s: the leader is displaced after %d s", clock, i)
			}
		}
		died := now.Add(9 * time.Second)
		if w.Gone(l, died.Add(ttl-1), ttl) || !w.Gone(l, died.Add(ttl), ttl) {
			t.Errorf("clock off by %s: the lease does not end with its time", clock)
		}
	}
	if w := new(store.Watch); !w.Gone(store.Lease{Epoch: 3}, now, ttl) {
		t.Error("a lease that was given back is not free")
	}
}
