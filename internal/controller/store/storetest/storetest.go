// Package storetest is the conformance test suite for store.Store. Every backend runs it.
//
// Invariant: the controller works with any backend that passes, without knowing which backend it is. The
// suite must not depend on any backend.
package storetest

import (
	"context"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// Open creates an empty store for one test. The returned reopen function closes the current store and opens
// the same data again, as a restart does. The backend must close the open store when the test ends.
type Open func(t *testing.T) (st store.Store, reopen func() store.Store)

// Run runs the suite.
func Run(t *testing.T, open Open) {
	for _, tc := range []struct {
		name string
		test func(*testing.T, Open)
	}{
		{"new store is empty", testEmpty},
		{"a batch is written as one revision", testBatch},
		{"changes of a batch apply in order", testBatchOrder},
		{"an empty batch creates a revision", testEmptyBatch},
		{"records are sorted", testSorted},
		{"deleting a missing record succeeds", testDeleteMissing},
		{"written data survives reopening", testReopen},
		{"keys may contain any text", testUnicode},
		{"data is returned byte for byte", testBytes},
		{"large batches", testLargeBatch},
		{"caller buffers are not aliased", testOwnership},
		{"an invalid change leaves no trace", testBadChange},
		{"a canceled batch leaves no trace", testCanceled},
		{"a stale base is rejected", testStale},
		{"exactly one concurrent writer wins", testConcurrent},
		{"a valid lease cannot be taken over", testLeaseHeld},
		{"a lease is renewed within its epoch", testLeaseRenewed},
		{"an expired lease can be taken over", testLeaseExpires},
		{"the same holder keeps its epoch after expiry", testLeaseSameName},
		{"a deposed controller cannot write", testDeposed},
		{"writing requires a lease", testNoLease},
		{"resigning frees the lease immediately", testResign},
		{"a deposed controller cannot release the new lease", testResignDeposed},
		{"the lease survives reopening", testLeaseReopen},
		{"exactly one concurrent candidate leads", testConcurrentLead},
		{"the leader's notice reaches other controllers", testPublishNotice},
		{"a claim does not depend on clocks", testClaim},
		{"a view reads single records", testView},
		{"revision and epoch advance past another database", testAdvance},
	} {
		t.Run(tc.name, func(t *testing.T) { tc.test(t, open) })
	}
}

// start is the initial time of the suite's clock.
var start = time.Date(2030, 1, 2, 3, 4, 5, 678_000_000, time.UTC)

const ttl = 10 * time.Second

func lead(t *testing.T, st store.Store, holder string, now time.Time) store.Lease {
	t.Helper()
	l, err := st.Lead(t.Context(), holder, now, ttl)
	if err != nil {
		t.Fatalf("lead as %s: %v", holder, err)
	}
	return l
}

func apply(t *testing.T, st store.Store, l store.Lease, base uint64, cs ...store.Change) uint64 {
	t.Helper()
	rev, err := st.Apply(t.Context(), l, base, cs)
	if err != nil {
		t.Fatalf("apply on revision %d: %v", base, err)
	}
	if rev != base+1 {
		t.Fatalf("apply on revision %d returned revision %d, want %d", base, rev, base+1)
	}
	return rev
}

func put(kind, key, data string) store.Change {
	return store.Change{Kind: kind, Key: key, Data: []byte(data)}
}

func del(kind, key string) store.Change { return store.Change{Kind: kind, Key: key} }

func rec(kind, key string, rev uint64, data string) store.Record {
	return store.Record{Kind: kind, Key: key, Rev: rev, Data: []byte(data)}
}

// wantContent checks the entire content of the store.
func wantContent(t *testing.T, st store.Store, rev uint64, want ...store.Record) {
	t.Helper()
	got, err := st.Load(context.WithoutCancel(t.Context()))
	if err != nil {
		t.Fatalf("load: %v", err)
	}
	diff := cmp.Diff(store.Snapshot{Rev: rev, Records: want}, got, cmpopts.EquateEmpty())
	if diff != "" {
		t.Fatalf("content (-want +got):\n%s", diff)
	}
}
