package storetest

import (
	"testing"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

func testAnnounce(t *testing.T, open Open) {
	st, reopen := open(t)
	shared, ok := st.(store.Shared)
	if !ok {
		return // one controller alone uses it
	}
	want := func(holder, notice string) {
		t.Helper()
		l, got, err := shared.Leader(t.Context())
		if err != nil || l.Holder != holder || string(got) != notice {
			t.Fatalf("leader %q announces %q, %v; want %q and %q", l.Holder, got, err, holder, notice)
		}
	}
	want("", "")
	a := lead(t, st, "a", start)
	want("a", "")
	if err := shared.Announce(t.Context(), a, []byte("here I am")); err != nil {
		t.Fatal(err)
	}
	lead(t, st, "a", start.Add(ttl/2))
	want("a", "here I am")
	wantContent(t, st, 0)
	b := lead(t, st, "b", start.Add(2*ttl))
	want("b", "")
	wantErr(t, "announcement of a deposed controller", shared.Announce(t.Context(), a, []byte("no, I am")), store.ErrDeposed)
	want("b", "")
	if err := shared.Announce(t.Context(), b, []byte("me")); err != nil {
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
		return // it takes over content by itself
	}
	a := lead(t, st, "a", start)
	apply(t, st, a, 0, put("k", "a", `1`))
	next, rev, err := shared.Advance(t.Context(), a, 100, 50)
	if err != nil || rev <= 100 || next.Epoch <= 50 || next.Holder != "a" {
		t.Fatalf("advanced to %+v and revision %d, %v", next, rev, err)
	}
	_, err = st.Apply(t.Context(), a, rev, nil)
	wantErr(t, "apply in the former epoch", err, store.ErrDeposed)
	wantContent(t, st, rev, rec("k", "a", 1, `1`))
	apply(t, st, next, rev, put("k", "a", `2`))
	again, later, err := shared.Advance(t.Context(), next, 3, 3)
	if err != nil || later <= rev || again.Epoch <= next.Epoch {
		t.Errorf("advanced back to %+v and revision %d, %v", again, later, err)
	}
}
