package storetest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

func testPublishNotice(t *testing.T, open Open) {
	st, reopen := open(t)
	shared, ok := st.(store.Shared)
	if !ok {
		return // not a shared store
	}
	want := func(holder, notice string) {
		t.Helper()
		l, got, err := shared.Leader(t.Context())
		if err != nil || l.Holder != holder || string(got) != notice {
			t.Fatalf("leader %q has notice %q, %v; want %q and %q", l.Holder, got, err, holder, notice)
		}
	}
	want("", "")
	a := lead(t, st, "a", start)
	want("a", "")
	if err := shared.PublishNotice(t.Context(), a, []byte("notice from a")); err != nil {
		t.Fatal(err)
	}
	lead(t, st, "a", start.Add(ttl/2))
	want("a", "notice from a")
	wantContent(t, st, 0)
	b := lead(t, st, "b", start.Add(2*ttl))
	want("b", "")
	wantErr(t, "notice from a deposed controller", shared.PublishNotice(t.Context(), a, []byte("stale notice")),
		store.ErrDeposed)
	want("b", "")
	if err := shared.PublishNotice(t.Context(), b, []byte("me")); err != nil {
		t.Fatal(err)
	}
	shared = reopen().(store.Shared)
	want("b", "me")
	if err := shared.Resign(t.Context(), b); err != nil {
		t.Fatal(err)
	}
	want("", "")
}

func testAdvance(t *testing.T, open Open) {
	st, _ := open(t)
	shared, ok := st.(store.Shared)
	if !ok {
		return // not a shared store
	}
	a := lead(t, st, "a", start)
	apply(t, st, a, 0, put("k", "a", `1`))
	next, rev, err := shared.Advance(t.Context(), a, 100, 50)
	advanced := rev > 100 && next.Epoch > 50
	if err != nil || !advanced || next.Holder != "a" {
		t.Fatalf("advanced to %+v and revision %d, %v", next, rev, err)
	}
	_, err = st.Apply(t.Context(), a, rev, nil)
	wantErr(t, "apply in the previous epoch", err, store.ErrDeposed)
	wantContent(t, st, rev, rec("k", "a", 1, `1`))
	apply(t, st, next, rev, put("k", "a", `2`))
	nextLease, nextRev, err := shared.Advance(t.Context(), next, 3, 3)
	if err != nil || nextRev <= rev || nextLease.Epoch <= next.Epoch {
		t.Errorf("Advance with lower values went back to %+v and revision %d, %v", nextLease, nextRev, err)
	}
}

func testClaim(t *testing.T, open Open) {
	st, _ := open(t)
	shared, ok := st.(store.Shared)
	if !ok {
		return // not a shared store
	}
	claim := func(seen store.Lease, holder string, clock time.Duration) (store.Lease, error) {
		return store.Claim(t.Context(), shared, seen, holder, start.Add(clock), ttl)
	}
	first := lead(t, st, "a", start)
	renewed, err := claim(first, "a", -time.Hour)
	if err != nil || renewed.Epoch != first.Epoch {
		t.Fatalf("renewal after a clock step: %+v, %v", renewed, err)
	}
	_, err = claim(first, "b", time.Hour)
	wantErr(t, "claim of a renewed lease", err, store.ErrLeaseHeld)
	b, err := claim(renewed, "b", -2*time.Hour)
	if err != nil || b.Epoch <= first.Epoch {
		t.Fatalf("claim by a controller whose clock is behind: %+v, %v", b, err)
	}
	_, err = claim(renewed, "a", time.Hour)
	wantErr(t, "renewal by the previous holder", err, store.ErrLeaseHeld)
	if err := st.Resign(t.Context(), b); err != nil {
		t.Fatal(err)
	}
	_, err = claim(b, "b", 0)
	wantErr(t, "renewal of a released lease", err, store.ErrLeaseHeld)
}

func testView(t *testing.T, open Open) {
	st, _ := open(t)
	viewer, ok := st.(store.Viewer)
	if !ok {
		return // the store cannot be followed
	}
	l := lead(t, st, "a", start)
	large := `"` + strings.Repeat("x", 1200<<10) + `"`
	apply(t, st, l, 0, put("k", "kept /ü", `1`), put("k", "deleted", `2`), put("k", "large", `3`))
	changes := []store.Change{del("k", "deleted"), put("k", "large", large)}
	want := []store.Record{rec("k", "large", 2, large), {Kind: "k", Key: "deleted"}, rec("k", "kept /ü", 1, `1`)}
	for i := range 1100 {
		changes = append(changes, put("many", fmt.Sprint(i), `4`))
		want = append(want, rec("many", fmt.Sprint(i), 2, `4`))
	}
	apply(t, st, l, 1, changes...)
	var ids []store.RecordID
	for _, r := range want {
		ids = append(ids, store.RecordID{Kind: r.Kind, Key: r.Key})
	}
	var got store.Snapshot
	if err := viewer.View(t.Context(), func(rev uint64, read store.ReadFunc) (err error) {
		got.Rev = rev
		got.Records, err = read(ids)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(store.Snapshot{Rev: 2, Records: want}, got); diff != "" {
		t.Errorf("view (-want +got):\n%.2000s", diff)
	}
}
