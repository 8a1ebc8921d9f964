package store_test

import (
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// TestLeaseWatcher checks that a leader with a skewed clock keeps the lease while it renews it, and loses the lease
// when it stops.
func TestLeaseWatcher(t *testing.T) {
	const ttl = 4 * time.Second
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, skew := range []time.Duration{-time.Hour, 0, time.Hour} {
		var w store.LeaseWatcher
		l := store.Lease{Epoch: 1, Holder: "a"}
		for i := range 10 { // the leader renews its lease
			at := now.Add(time.Duration(i) * time.Second)
			l.Until = at.Add(skew + ttl)
			if w.IsExpired(l, at, ttl) {
				t.Errorf("clock skew %s: the lease expired after %d s although the leader renews it", skew, i)
			}
		}
		died := now.Add(9 * time.Second)
		if w.IsExpired(l, died.Add(ttl-1), ttl) || !w.IsExpired(l, died.Add(ttl), ttl) {
			t.Errorf("clock skew %s: the lease did not expire after its TTL", skew)
		}
	}
	if w := new(store.LeaseWatcher); !w.IsExpired(store.Lease{Epoch: 3}, now, ttl) {
		t.Error("a released lease is not free")
	}
}
