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

// offer lets a text be read, and gives the way to it.
func offer(t *testing.T, text string) link.Offer {
	t.Helper()
	src := shipping.Source{Data: strings.NewReader(text), Extents: []shipping.Extent{{Offset: 0, Length: int64(len(text))}}}
	at, stop, err := backupstream.Offer(map[string]*shipping.Stream{"vol": shipping.NewStream(src)}, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(stop)
	at.Addresses = []string{"127.0.0.1"}
	return at
}

type volume []byte

func (v volume) WriteAt(b []byte, at int64) (int, error) { return copy(v[at:], b), nil }

func (v volume) Clear(at, n int64) error { clear(v[at : at+n]); return nil }

func once() shipping.Patience { return shipping.Patience{Tries: 1, First: time.Millisecond} }

// TestFromNodeToNode: what a node offers arrives as it is, the end of it as well as the whole.
func TestFromNodeToNode(t *testing.T) {
	noise := make([]byte, 5<<20)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(noise)
	text := string(noise)
	at := offer(t, text)
	from, err := backupstream.Open(at)
	if err != nil {
		t.Fatal(err)
	}
	got := make(volume, len(text))
	r := shipping.Receiver{Store: from, Patience: once()}
	if err := r.Receive(t.Context(), "vol", nil, got, int64(len(got)), true); err != nil || string(got) != text {
		t.Fatalf("received %d bytes that differ: %v", len(got), err)
	}
	whole := read(t, from, 0)
	for _, at := range []int64{1, 3 << 20, int64(len(whole)) - 1} {
		if !bytes.Equal(whole[at:], read(t, from, at)) {
			t.Errorf("the stream is another one when it is read from byte %d", at)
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

// TestOnlyTheRightOnes: nobody reads without the token, and nobody is read from who has another
// certificate.
func TestOnlyTheRightOnes(t *testing.T) {
	at := offer(t, "secret")
	for name, change := range map[string]func(*link.Offer){
		"token":       func(o *link.Offer) { o.Token = "guessed" },
		"certificate": func(o *link.Offer) { o.Fingerprint = strings.Repeat("0", 64) },
	} {
		wrong := at
		change(&wrong)
		s, err := backupstream.Open(wrong)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := s.Open(t.Context(), "vol", 0); err == nil {
			t.Errorf("read with a wrong %s", name)
		}
	}
	s, err := backupstream.Open(at)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Open(t.Context(), "other", 0); !errors.Is(err, shipping.ErrNotFound) {
		t.Errorf("what is not offered answers %v", err)
	}
}
