package storetest

import (
	"testing"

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
