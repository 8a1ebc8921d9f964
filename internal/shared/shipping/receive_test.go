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
	"github.com/holdfast-storage/holdfast/test/tools"
)

// randomVolume returns a volume with incompressible data.
func randomVolume(length int) volume {
	v := make(volume, length)
	_, _ = rand.NewChaCha8([32]byte{}).Read(v) // never fails
	return v
}

// TestReceiveResumes checks that a download that was interrupted at a checkpoint fetches only the remaining
// parts.
func TestReceiveResumes(t *testing.T) {
	b, want := shippingtest.New(), randomVolume(16<<20)
	sent := send(t, b, "k", want.source())
	got, crash := make(volume, len(want)), errors.New("crash")
	var checkpoint shipping.Checkpoint
	for i, p := range sent.Parts {
		fetched := int64(0)
		r := shipping.Receiver{
			Store:        b,
			From:         checkpoint,
			OnReceived:   func(n int64) { fetched += n },
			OnCheckpoint: func(m shipping.Checkpoint) error { checkpoint = m; return crash },
		}
		err := r.Receive(t.Context(), "k", sent.Parts, got, int64(len(got)), false)
		wantErr := crash
		if i == len(sent.Parts)-1 {
			wantErr = nil
		}
		if !errors.Is(err, wantErr) || fetched != p.Bytes {
			t.Fatalf("part %d of %d bytes: fetched %d, %v", i+1, p.Bytes, fetched, err)
		}
	}
	if len(sent.Parts) < 3 || !bytes.Equal(got, want) {
		t.Errorf("got %d parts, want at least 3 and an identical volume", len(sent.Parts))
	}
}

// watchedVolume is a volume that calls onWrite for each write.
type watchedVolume struct {
	volume
	onWrite func()
}

func (w watchedVolume) WriteAt(b []byte, at int64) (int, error) {
	w.onWrite()
	return w.volume.WriteAt(b, at)
}

// TestHugePart checks that a very large part is verified without being buffered entirely in memory.
func TestHugePart(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	b, want := shippingtest.New(), randomVolume(34<<20)
	sent := send(t, b, "k", want.source())
	sum := sha256.Sum256(b.Object("k"))
	for validSum, sum := range map[bool][]byte{true: sum[:], false: make([]byte, 32)} {
		var fetched, buffered int64
		r := shipping.Receiver{Store: b, OnReceived: func(n int64) { fetched += n }}
		to := watchedVolume{make(volume, len(want)), func() { buffered = cmp.Or(buffered, fetched) }}
		err := r.Receive(t.Context(), "k", []shipping.Part{{Bytes: sent.Bytes, Sum: sum}}, to, int64(len(want)), true)
		ok := errors.Is(err, shipping.ErrDamaged)
		if validSum {
			ok = err == nil && bytes.Equal(to.volume, want)
		}
		if !ok || buffered >= sent.Bytes {
			t.Errorf("valid checksum %t: buffered %d of %d bytes, %v", validSum, buffered, sent.Bytes, err)
		}
	}
}

// TestReceiveCancelsWithinPart checks that cancellation does not wait until the current part has been
// written.
func TestReceiveCancelsWithinPart(t *testing.T) {
	b, want := shippingtest.New(), volume(bytes.Repeat([]byte("x"), 4<<20))
	sent := send(t, b, "k", want.source())
	ctx, abort := context.WithCancel(t.Context())
	defer abort()
	r, to := shipping.Receiver{Store: b}, watchedVolume{make(volume, len(want)), abort}
	if err := r.Receive(ctx, "k", sent.Parts, to, int64(len(want)), true); !errors.Is(err, context.Canceled) ||
		bytes.Equal(to.volume, want) {
		t.Errorf("after cancellation: got error %v, want context.Canceled and an incomplete volume", err)
	}
}

// unzeroedVolume is a thin volume whose chunks expose stale data once they are written to.
type unzeroedVolume struct {
	volume
	chunk int64
	used  map[int64]bool
}

func (u unzeroedVolume) ReadAt(b []byte, at int64) (int, error) { return copy(b, u.volume[at:]), nil }

func (u unzeroedVolume) WriteAt(b []byte, at int64) (int, error) {
	for c := at / u.chunk; c*u.chunk < at+int64(len(b)); c++ {
		if !u.used[c] {
			u.used[c] = true
			copy(u.volume[c*u.chunk:], bytes.Repeat([]byte("?"), int(u.chunk)))
		}
	}
	return u.volume.WriteAt(b, at)
}

// TestZeroingTarget checks that the holes of a stream read as zeros after a restore and allocate no chunks.
func TestZeroingTarget(t *testing.T) {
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
	parts := map[string][]shipping.Part{
		"full": send(t, b, "full", first.source()).Parts,
		"inc":  send(t, b, "inc", inc).Parts,
	}
	for chunk, chunks := range map[int64]int{512 << 10: 6, 2 << 20: 4} {
		disk := unzeroedVolume{make(volume, size), chunk, map[int64]bool{}}
		r, to := shipping.Receiver{Store: b}, shipping.ZeroingTarget(disk, chunk, size)
		for _, key := range []string{"full", "inc"} {
			if err := r.Receive(t.Context(), key, parts[key], to, size, false); err != nil {
				t.Fatal(err)
			}
		}
		if !bytes.Equal(disk.volume, second) || len(disk.used) != chunks {
			t.Errorf("chunk size %d: %d chunks are allocated, first stale byte at offset %d",
				chunk, len(disk.used), bytes.IndexByte(disk.volume, '?'))
		}
	}
}
