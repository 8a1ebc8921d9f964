package shipping_test

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/shippingtest"
)

// noise is a volume that cannot be compressed.
func noise(length int) volume {
	v := make(volume, length)
	_, _ = rand.NewChaCha8([32]byte{}).Read(v) // never fails
	return v
}

// TestReceiveGoesOn: a download that was cut off at a mark fetches only the parts behind the mark.
func TestReceiveGoesOn(t *testing.T) {
	b, want := shippingtest.New(), noise(16<<20)
	sent := send(t, b, "k", want.source())
	got, crash := make(volume, len(want)), errors.New("crash")
	var mark shipping.Mark
	for i, p := range sent.Parts {
		fetched := int64(0)
		r := shipping.Receiver{Store: b, From: mark, Got: func(n int64) { fetched += n }, Passed: func(m shipping.Mark) error { mark = m; return crash }}
		err := r.Receive(t.Context(), "k", sent.Parts, got, int64(len(got)), false)
		if last := i == len(sent.Parts)-1; last && err != nil || !last && !errors.Is(err, crash) || fetched != p.Bytes {
			t.Fatalf("part %d of %d bytes: fetched %d, %v", i+1, p.Bytes, fetched, err)
		}
	}
	if len(sent.Parts) < 3 || !bytes.Equal(got, want) {
		t.Errorf("%d parts, and the volume differs or too few", len(sent.Parts))
	}
}

// watched tells of each write to a volume.
type watched struct {
	volume
	wrote func()
}

func (w watched) WriteAt(b []byte, at int64) (int, error) { w.wrote(); return w.volume.WriteAt(b, at) }

// TestHugePart: a part is not held in memory as a whole, however long it says it is, and is checked all the same.
func TestHugePart(t *testing.T) {
	b, want := shippingtest.New(), noise(34<<20)
	sent := send(t, b, "k", want.source())
	sum := sha256.Sum256(b.Object("k"))
	for right, sum := range map[bool][]byte{true: sum[:], false: make([]byte, 32)} {
		var fetched, held int64
		r := shipping.Receiver{Store: b, Got: func(n int64) { fetched += n }}
		to := watched{make(volume, len(want)), func() { held = cmp.Or(held, fetched) }}
		err := r.Receive(t.Context(), "k", []shipping.Part{{Bytes: sent.Bytes, Sum: sum}}, to, int64(len(want)), true)
		if right && (err != nil || !bytes.Equal(to.volume, want)) || !right && !errors.Is(err, shipping.ErrDamaged) || held >= sent.Bytes {
			t.Errorf("with the right checksum %t: held %d of %d bytes, %v", right, held, sent.Bytes, err)
		}
	}
}

// TestReceiveEndsWithinAPart: an abort does not wait until all that a part stands for is written.
func TestReceiveEndsWithinAPart(t *testing.T) {
	b, want := shippingtest.New(), volume(bytes.Repeat([]byte("x"), 4<<20))
	sent := send(t, b, "k", want.source())
	ctx, abort := context.WithCancel(t.Context())
	defer abort()
	r, to := shipping.Receiver{Store: b}, watched{make(volume, len(want)), abort}
	if err := r.Receive(ctx, "k", sent.Parts, to, int64(len(want)), true); !errors.Is(err, context.Canceled) || bytes.Equal(to.volume, want) {
		t.Errorf("after the abort: %v", err)
	}
}

// unzeroed is a thin volume whose chunks hold what others have left once they are written to.
type unzeroed struct {
	volume
	chunk int64
	used  map[int64]bool
}

func (u unzeroed) ReadAt(b []byte, at int64) (int, error) { return copy(b, u.volume[at:]), nil }

func (u unzeroed) WriteAt(b []byte, at int64) (int, error) {
	for c := at / u.chunk; c*u.chunk < at+int64(len(b)); c++ {
		if !u.used[c] {
			u.used[c] = true
			copy(u.volume[c*u.chunk:], bytes.Repeat([]byte("?"), int(u.chunk)))
		}
	}
	return u.volume.WriteAt(b, at)
}

// TestPoolThatDoesNotZero: the zeroes that a stream leaves out are zeroes after a restore, and take no chunks.
func TestPoolThatDoesNotZero(t *testing.T) {
	const size = 9<<20 + 128<<10
	b, first := shippingtest.New(), make(volume, size)
	for _, at := range []int{0, 200 << 10, 2<<20 - 2, size - 4} {
		copy(first[at:], "data")
	}
	second := volume(bytes.Clone(first))
	copy(second[700<<10:], "more")
	copy(second[5<<20:], "more")
	inc := second.source()
	inc.Base = bytes.NewReader(first)
	parts := map[string][]shipping.Part{"full": send(t, b, "full", first.source()).Parts, "inc": send(t, b, "inc", inc).Parts}
	for chunk, chunks := range map[int64]int{512 << 10: 6, 2 << 20: 4} {
		disk := unzeroed{make(volume, size), chunk, map[int64]bool{}}
		r, to := shipping.Receiver{Store: b}, shipping.WholeChunks(disk, chunk, size)
		for _, key := range []string{"full", "inc"} {
			if err := r.Receive(t.Context(), key, parts[key], to, size, false); err != nil {
				t.Fatal(err)
			}
		}
		if !bytes.Equal(disk.volume, second) || len(disk.used) != chunks {
			t.Errorf("chunks of %d bytes: %d are used, and the first byte of others is at %d", chunk, len(disk.used), bytes.IndexByte(disk.volume, '?'))
		}
	}
}
