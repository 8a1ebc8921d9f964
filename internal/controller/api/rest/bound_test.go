package rest

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"
)

// TestLargeMessagesWaitForTheirTurn and small ones never do.
func TestLargeMessagesWaitForTheirTurn(t *testing.T) {
	b := newBounds()
	done, err := share(t.Context(), b.listings, 2*listingsBytes, listingsBytes)
	if err != nil {
		t.Fatal(err)
	}
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := share(gone, b.listings, smallBytes+1, listingsBytes); err == nil {
		t.Error("a large answer did not wait")
	}
	if _, err := share(gone, b.listings, smallBytes, listingsBytes); err != nil {
		t.Errorf("a small answer waited: %v", err)
	}
	done()
	done() // once is enough
	if _, err := share(t.Context(), b.listings, listingsBytes, listingsBytes); err != nil {
		t.Error(err)
	}
}

func TestListingsAreCountedByWhatTheyWere(t *testing.T) {
	var l listing
	if l.weight() != unknownBytes {
		t.Errorf("an unknown one weighs %d", l.weight())
	}
	l.saw(1 << 20)
	l.saw(10)
	if got := l.weight(); got < 1<<20 {
		t.Errorf("one small answer makes it %d", got)
	}
}

// TestIntake: what a controller that stands by takes in for strangers has the same bounds as what
// the leader takes from those it knows.
func TestIntake(t *testing.T) {
	in := NewIntake()
	read := func(ctx context.Context, body string) (func(), error) {
		r := httptest.NewRequestWithContext(ctx, "PUT", "/v1/nodes/x", strings.NewReader(body))
		r.ContentLength = -1 // as with chunks
		got, free, err := in.Read(httptest.NewRecorder(), r)
		if err == nil && string(got) != body {
			t.Errorf("%d bytes became %d", len(body), len(got))
		}
		return free, err
	}
	if _, err := read(t.Context(), strings.Repeat("a", maxBody+1)); err == nil {
		t.Error("a body that is too large was taken")
	}
	free, err := read(t.Context(), "a")
	if err != nil {
		t.Fatal(err)
	}
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := read(gone, "b"); err == nil {
		t.Error("a second one did not wait")
	}
	free()
	if _, err := read(t.Context(), "b"); err != nil {
		t.Error(err)
	}
}
