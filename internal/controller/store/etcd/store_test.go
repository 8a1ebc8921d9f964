package etcd

import (
	"bytes"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/storetest"
	"github.com/holdfast-storage/holdfast/test/dbserver"
)

func mustOpen(t testing.TB, src store.Source) *DB {
	t.Helper()
	d, err := Open(t.Context(), src, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatalf("open: %v", err)
	}
	t.Cleanup(func() { _ = d.Close() })
	return d
}

func TestStore(t *testing.T) {
	s := dbserver.Etcd(t)
	source := func(t *testing.T) store.Source {
		return store.Source{URL: Scheme + s.Addr, Prefix: "/" + t.Name() + "/"}
	}
	storetest.Run(t, func(t *testing.T) (store.Store, func() store.Store) {
		d := mustOpen(t, source(t))
		return d, func() store.Store {
			if err := d.Close(); err != nil {
				t.Fatal(err)
			}
			d = mustOpen(t, source(t))
			return d
		}
	})
	dbserver.FailureSuite{Server: s,
		Open: func(t *testing.T) store.Store { return mustOpen(t, source(t)) },
		OpenAt: func(t *testing.T, addr string) store.Store {
			return mustOpen(t, store.Source{URL: Scheme + addr, Prefix: source(t).Prefix})
		},
		IsCommit: func(request []byte) bool { return bytes.Contains(request, []byte("/"+keyBatchID)) },
	}.Run(t)
}

// TestUnfinishedBatch simulates a controller that dies between committing a large batch and expanding it.
// Readers must see the batch anyway, and the next write must expand it.
func TestUnfinishedBatch(t *testing.T) {
	s := dbserver.Etcd(t)
	d := mustOpen(t, store.Source{URL: Scheme + s.Addr})
	l, err := d.Lead(t.Context(), "a", time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := d.Apply(t.Context(), l, 0, []store.Change{{
		Kind: "k",
		Key:  "0",
		Data: []byte(`"old"`),
	}, {Kind: "k", Key: "gone", Data: []byte(`1`)}}); err != nil {
		t.Fatal(err)
	}
	changes := []store.Change{{
		Kind: "k",
		Key:  "gone",
	}, {Kind: "k", Key: "huge", Data: []byte(`"` + strings.Repeat("x", 3*maxValueBytes) + `"`)}}
	for i := range 2 * maxOps {
		changes = append(changes, store.Change{Kind: "k", Key: strconv.Itoa(i), Data: []byte(`"new"`)})
	}
	groups, _ := d.plan(2, changes)
	b := batch{lease: l, base: 1, id: "m", groups: groups}
	if err := d.stage(t.Context(), b); err != nil {
		t.Fatal(err)
	}
	p := stagedBatch{BatchID: b.id, Groups: len(b.groups)}
	if _, err := d.client.Txn(t.Context()).Then(d.put(keyRev, "2"), d.put(keyBatchID, b.id),
		d.put(keyPending, p.String())).Commit(); err != nil {
		t.Fatal(err)
	}
	want := func(rev uint64, records int) {
		t.Helper()
		snap, err := d.Load(t.Context())
		matches := snap.Rev == rev && len(snap.Records) == records
		if err != nil || !matches || len(snap.Bad) > 0 {
			t.Fatalf("%d records at revision %d, bad: %v, %v; want %d at %d",
				len(snap.Records), snap.Rev, snap.Bad, err, records, rev)
		}
		for _, r := range snap.Records {
			if r.Key == "0" && string(r.Data) != `"new"` {
				t.Errorf("record 0 is %s", r.Data)
			}
		}
	}
	want(2, 2*maxOps+1)
	if _, err := d.Apply(t.Context(), l, 2, []store.Change{{Kind: "k", Key: "1"}}); err != nil {
		t.Fatal(err)
	}
	want(3, 2*maxOps)
	r, err := d.client.Get(t.Context(), d.prefix+dirStaged, clientv3.WithPrefix())
	if err != nil || len(r.Kvs) > 0 {
		t.Errorf("%d staged keys remain, %v", len(r.Kvs), err)
	}
}

func BenchmarkEtcd(b *testing.B) {
	storetest.Bench(b, mustOpen(b, store.Source{URL: Scheme + dbserver.Etcd(b).Addr}))
}
