package crd

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/storetest"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// segmentFillingBatches returns batches that each fill a segment; the last two follow a merge.
func segmentFillingBatches() (batches [][]store.Change) {
	padding := store.Change{Kind: "k", Key: "padding", Data: []byte(`"` + strings.Repeat("x", maxTailBytes) + `"`)}
	for i := range mergeFanIn + 2 {
		batches = append(batches, []store.Change{padding, {Kind: "k", Key: fmt.Sprint(i), Data: []byte("1")}})
	}
	return batches
}

func TestStoreOnFakeServer(t *testing.T) {
	storetest.Run(t, func(t *testing.T) (store.Store, func() store.Store) {
		s := newFakeServer()
		open := func() store.Store { return s.mustOpen(t, &storetest.Faults{}) }
		return open(), open
	})
}

func TestFaultAtEveryRequest(t *testing.T) {
	tools.SkipIfShort(t, "injects a fault at every request, which takes several seconds")
	storetest.Sweep{
		Open: func(t *testing.T, f *storetest.Faults) (store.Shared, store.Shared) {
			s := newFakeServer()
			return s.mustOpen(t, f), s.mustOpen(t, &storetest.Faults{})
		},
		Batches: segmentFillingBatches(),
		RunBackgroundWork: func(st store.Shared) {
			d := st.(*DB)
			d.merging.Wait()
			// Age the orphans by a grace period on every pass, so that only the other safeguards protect the
			// chunks.
			for name, o := range d.orphans {
				d.orphans[name] = orphan{since: o.since.Add(-gracePeriod), version: o.version}
			}
			_ = d.collect(d.bgCtx, time.Now()) // may fail, but must do no harm
		},
		Wrap: synctest.Test,
	}.Run(t)
}

// newMergedDB returns a database with the eight orphans of one merge, and a function that renews its lease.
func newMergedDB(t *testing.T) (*fakeServer, *DB, func()) {
	s := newFakeServer()
	d := s.mustOpen(t, &storetest.Faults{})
	renew := func() {
		if _, err := d.Lead(t.Context(), "a", time.Now(), 24*time.Hour); err != nil {
			t.Fatal(err)
		}
	}
	renew()
	for rev, batch := range segmentFillingBatches() {
		if _, err := d.Apply(t.Context(), *d.lease.Load(), uint64(rev), batch); err != nil {
			t.Fatal(err)
		}
		d.merging.Wait()
	}
	return s, d, renew
}

func TestCollector(t *testing.T) {
	for name, tc := range map[string]struct {
		// event runs after the first pass of the collector.
		event   func(s *fakeServer, d *DB, renew func())
		wait    time.Duration
		deleted int
	}{
		"after the grace period":  {func(_ *fakeServer, _ *DB, renew func()) { renew() }, gracePeriod, mergeFanIn},
		"within the grace period": {func(_ *fakeServer, _ *DB, renew func()) { renew() }, gracePeriod / 2, 0},
		"the head is unchanged":   {func(*fakeServer, *DB, func()) {}, 2 * gracePeriod, 0},
		"a referenced chunk is missing": {func(s *fakeServer, d *DB, renew func()) {
			renew()
			s.serve(http.MethodDelete, d.head.chunks()[0], kubeObject{})
		}, 2 * gracePeriod, 0},
		"the lease is lost": {func(_ *fakeServer, d *DB, _ func()) {
			_ = d.Resign(d.bgCtx, *d.lease.Load())
		}, 2 * gracePeriod, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, d, renew := newMergedDB(t)
				// the head of another database
				s.serve(http.MethodPost, "", kubeObject{Metadata: metadata{Name: "holdfast-holdfast"}})
				time.Sleep(collectInterval)
				synctest.Wait()
				tc.event(s, d, renew)
				before := s.count()
				time.Sleep(tc.wait)
				synctest.Wait()
				if deleted := before - s.count(); deleted != tc.deleted {
					t.Errorf("%d objects were deleted, want %d", deleted, tc.deleted)
				}
			})
		})
	}
}

func TestMissingObjectsAreReported(t *testing.T) {
	s, d, _ := newMergedDB(t)
	delete(s.objects, d.head.chunks()[0])
	if _, err := d.Load(t.Context()); err == nil || !strings.Contains(err.Error(), "damaged") {
		t.Errorf("load without a chunk: %v", err)
	}
	delete(s.objects, d.name)
	if _, err := s.connect(t, &storetest.Faults{}); err == nil || !strings.Contains(err.Error(), "damaged") {
		t.Errorf("open without the head: %v", err)
	}
}

func TestTruncatedResponseIsReadBack(t *testing.T) {
	s, d, _ := newMergedDB(t)
	base := d.head.Revision
	s.truncate = true
	if rev, err := d.Apply(t.Context(), *d.lease.Load(), base, nil); err != nil || rev != base+1 {
		t.Errorf("revision %d after %d, %v", rev, base, err)
	}
}
