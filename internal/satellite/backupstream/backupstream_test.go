package backupstream_test

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/backupstream"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// serveText offers a text as a stream and returns the offer.
func serveText(t *testing.T, text string) link.Offer {
	t.Helper()
	src := shipping.Source{
		Data:    strings.NewReader(text),
		Extents: []shipping.Extent{{Offset: 0, Length: int64(len(text))}},
	}
	offer, stop, err := backupstream.Offer(map[string]shipping.Offered{"vol": shipping.NewStream(src)}, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(stop)
	offer.Addresses = []string{"127.0.0.1"}
	return offer
}

type volume []byte

func (v volume) WriteAt(b []byte, off int64) (int, error) { return copy(v[off:], b), nil }

func (v volume) ZeroRange(off, n int64) error { clear(v[off : off+n]); return nil }

func noRetry() shipping.RetryPolicy {
	return shipping.RetryPolicy{MaxAttempts: 1, InitialDelay: time.Millisecond}
}

// TestNodeToNodeTransfer checks that an offered stream arrives unchanged, both in full and from an offset.
func TestNodeToNodeTransfer(t *testing.T) {
	noise := make([]byte, 5<<20)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(noise)
	text := string(noise)
	offer := serveText(t, text)
	from, err := backupstream.Open(offer)
	if err != nil {
		t.Fatal(err)
	}
	got := make(volume, len(text))
	r := shipping.Receiver{Store: from, Retry: noRetry()}
	if err := r.Receive(t.Context(), "vol", nil, got, int64(len(got)), true); err != nil || string(got) != text {
		t.Fatalf("the received %d bytes differ from the source: %v", len(got), err)
	}
	full := read(t, from, 0)
	for _, offer := range []int64{1, 3 << 20, int64(len(full)) - 1} {
		if !bytes.Equal(full[offer:], read(t, from, offer)) {
			t.Errorf("the stream differs when it is read from offset %d", offer)
		}
	}
}

func read(t *testing.T, s shipping.Store, from int64) []byte {
	t.Helper()
	r, err := s.Open(t.Context(), "vol", from)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	b, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// TestOfferAuthentication checks that a wrong token and a wrong certificate fingerprint are rejected.
func TestOfferAuthentication(t *testing.T) {
	offer := serveText(t, "secret")
	for name, change := range map[string]func(*link.Offer){
		"token":       func(o *link.Offer) { o.Token = "guessed" },
		"certificate": func(o *link.Offer) { o.Fingerprint = strings.Repeat("0", 64) },
	} {
		wrong := offer
		change(&wrong)
		s, err := backupstream.Open(wrong)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := s.Open(t.Context(), "vol", 0); err == nil {
			t.Errorf("the read succeeded with a wrong %s", name)
		}
	}
	s, err := backupstream.Open(offer)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Open(t.Context(), "other", 0); !errors.Is(err, shipping.ErrNotFound) {
		t.Errorf("opening a stream that is not offered returned %v", err)
	}
}
