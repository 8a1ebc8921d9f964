package storetest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// Bench measures two operations on a database of 30,000 records: a commit of eight records, which is the size
// of spawning one volume, and loading all records.
func Bench(b *testing.B, st store.Store) {
	const rows = 30_000
	l, err := st.Lead(b.Context(), "bench", time.Now(), time.Hour)
	if err != nil {
		b.Fatal(err)
	}
	record := func(i int) store.Change {
		return store.Change{
			Kind: "resource",
			Key:  fmt.Sprintf("pvc-%08x/node-%d", i, i%3),
			Data: fmt.Appendf(nil, `{"i":%d,"pad":%q}`, i, strings.Repeat("x", 200+i%600)),
		}
	}
	all := make([]store.Change, rows)
	for i := range all {
		all[i] = record(i)
	}
	rev, err := st.Apply(b.Context(), l, 0, all)
	if err != nil {
		b.Fatal(err)
	}
	b.Run("commit", func(b *testing.B) {
		for b.Loop() {
			changes := make([]store.Change, 8)
			for j := range changes {
				changes[j] = record((int(rev)*8 + j) * 37 % rows)
			}
			if rev, err = st.Apply(b.Context(), l, rev, changes); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("load", func(b *testing.B) {
		for b.Loop() {
			if snap, err := st.Load(b.Context()); err != nil || len(snap.Records) != rows {
				b.Fatal(len(snap.Records), err)
			}
		}
	})
}
