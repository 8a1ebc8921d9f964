package crd

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/storetest"
	"github.com/holdfast-storage/holdfast/test/dbserver"
)

var databases atomic.Int32

// source returns the address of a new, empty database on a server.
func source(addr string) store.Source {
	return store.Source{URL: Scheme + ":http://" + addr, Prefix: fmt.Sprintf("t%d-", databases.Add(1))}
}

func mustOpen(t testing.TB, src store.Source) *DB {
	t.Helper()
	d, err := Open(t.Context(), src, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = d.Close() })
	return d
}

func TestStore(t *testing.T) {
	s := dbserver.Kubernetes(t)
	storetest.Run(t, func(t *testing.T) (store.Store, func() store.Store) {
		src := source(s.Addr)
		d := mustOpen(t, src)
		return d, func() store.Store { _ = d.Close(); return mustOpen(t, src) }
	})
	var src store.Source
	t.Run("failures", dbserver.FailureSuite{
		Server: s,
		Open:   func(t *testing.T) store.Store { src = source(s.Addr); return mustOpen(t, src) },
		OpenAt: func(t *testing.T, addr string) store.Store {
			return mustOpen(t, store.Source{URL: Scheme + ":http://" + addr, Prefix: src.Prefix})
		},
		IsCommit: func(request []byte) bool {
			return bytes.HasPrefix(request, []byte("PUT ")) && bytes.Contains(request, []byte(`\"revision\":1`))
		},
	}.Run)
	t.Run("few objects", func(t *testing.T) { testFewObjects(t, source(s.Addr)) })
}

// testFewObjects checks that many changes leave only a few objects once the garbage has been collected.
func testFewObjects(t *testing.T, src store.Source) {
	d := mustOpen(t, src)
	l, err := d.Lead(t.Context(), "a", time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	data := []byte(`"` + strings.Repeat("x", maxTailBytes/4) + `"`)
	for rev := range uint64(400) {
		if _, err := d.Apply(t.Context(), l, rev, []store.Change{{
			Kind: "k",
			Key:  fmt.Sprint(rev % 10),
			Data: data,
		}}); err != nil {
			t.Fatal(err)
		}
	}
	_ = d.Close()
	d = mustOpen(t, src)
	for _, offset := range []time.Duration{0, gracePeriod} {
		now := time.Now().Add(2*time.Hour + offset)
		if _, err := d.Lead(t.Context(), "a", now, time.Hour); err != nil {
			t.Fatal(err)
		}
		if err := d.collect(t.Context(), now); err != nil {
			t.Fatal(err)
		}
	}
	names, err := d.api.names(t.Context())
	count := 0
	for _, n := range names {
		if strings.HasPrefix(n, d.name) {
			count++
		}
	}
	if err != nil || count > 3*mergeFanIn {
		t.Errorf("%d objects, %v", count, err)
	}
	if snap, err := d.Load(t.Context()); err != nil || snap.Rev != 400 || len(snap.Records) != 10 {
		t.Errorf("%d records at revision %d, %v", len(snap.Records), snap.Rev, err)
	}
}

func BenchmarkKubernetes(b *testing.B) {
	storetest.Bench(b, mustOpen(b, source(dbserver.Kubernetes(b).Addr)))
}
