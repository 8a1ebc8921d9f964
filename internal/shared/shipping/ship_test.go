package shipping_test

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/shippingtest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const size = 40 << 20

// quick tries again at once.
func quick() shipping.Patience {
	return shipping.Patience{Tries: 5, First: time.Millisecond, Longest: time.Millisecond}
}

// volume is one in memory.
type volume []byte

func (v volume) WriteAt(b []byte, at int64) (int, error) { return copy(v[at:], b), nil }

func (v volume) Clear(at, n int64) error { clear(v[at : at+n]); return nil }

func (v volume) source() shipping.Source {
	return shipping.Source{Data: bytes.NewReader(v), Extents: []shipping.Extent{{Offset: 0, Length: int64(len(v))}}}
}

// filled has data that cannot be compressed, text, and holes.
func filled(seed uint64) volume {
	v, r := make(volume, size), rand.New(rand.NewPCG(seed, 0))
	for at := 0; at < size; at += 1 << 20 {
		switch r.IntN(4) {
		case 0:
			copy(v[at:], strings.Repeat("holdfast ", 60000))
		case 1, 2:
			for i := at; i < at+1<<20; i += 8 {
				n := r.Uint64()
				for j := range 8 {
					v[i+j] = byte(n >> (8 * j))
				}
			}
		}
	}
	return v
}

func send(t *testing.T, b *shippingtest.Bucket, key string, src shipping.Source) shipping.Sent {
	t.Helper()
	s := shipping.Sender{Store: b, Patience: quick()}
	sent, err := s.Send(t.Context(), key, src, shipping.Progress{})
	if err != nil {
		t.Fatal(err)
	}
	return sent
}

func receive(b *shippingtest.Bucket, key string, parts []shipping.Part, to volume, fresh bool) error {
	r := shipping.Receiver{Store: b, Patience: quick()}
	return r.Receive(context.Background(), key, parts, to, int64(len(to)), fresh)
}

// TestFullAndIncremental: what comes back is what was sent, also where the store breaks off.
func TestFullAndIncremental(t *testing.T) {
	b, first := shippingtest.New(), filled(1)
	var tries atomic.Int64
	b.Fail(func(op, _ string) error {
		if tries.Add(1)%3 == 0 {
			return shippingtest.ErrCut
		}
		return nil
	})
	b.CutReads(2)
	full := send(t, b, "full", first.source())
	second := bytes.Clone(first)
	copy(second[5<<20:], "a change")
	clear(second[10<<20 : 12<<20])
	src := volume(second).source()
	src.Base = bytes.NewReader(first)
	inc := send(t, b, "inc", src)
	if inc.Bytes > full.Bytes/10 {
		t.Errorf("the incremental backup has %d bytes, the full one %d", inc.Bytes, full.Bytes)
	}
	got := make(volume, size)
	for _, step := range []struct {
		key   string
		parts []shipping.Part
		want  []byte
	}{{"full", full.Parts, first}, {"inc", inc.Parts, second}} {
		if err := receive(b, step.key, step.parts, got, step.key == "full"); err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(got, step.want) {
			t.Errorf("after %s the volume is not what was sent", step.key)
		}
	}
}

// TestResume goes on after each part at which the sender may have been killed, and sends no
// part twice that was noted.
func TestResume(t *testing.T) {
	b, v := shippingtest.New(), filled(2)
	for kill := 0; kill < 4; kill++ {
		ctx, cancel := context.WithCancel(t.Context())
		var kept shipping.Progress
		s := shipping.Sender{Store: b, Patience: quick(), Save: func(p shipping.Progress) error {
			kept = shipping.Progress{ID: p.ID, Source: p.Source, Parts: append([]shipping.Part(nil), p.Parts...)}
			if len(p.Parts) >= kill {
				cancel()
				return context.Canceled
			}
			return nil
		}}
		if _, err := s.Send(ctx, "v", v.source(), shipping.Progress{}); err == nil {
			t.Fatal("the sender was killed and knows nothing of it")
		}
		cancel()
		var parts atomic.Int64
		b.Fail(func(op, _ string) error {
			if op == "PutPart" {
				parts.Add(1)
			}
			return nil
		})
		s.Save = nil
		sent, err := s.Send(t.Context(), "v", v.source(), kept)
		if err != nil {
			t.Fatal(err)
		}
		if again := int(parts.Load()) + len(kept.Parts) - len(sent.Parts); again != 0 {
			t.Errorf("%d parts were sent again", again)
		}
		got := make(volume, size)
		if err := receive(b, "v", sent.Parts, got, true); err != nil || !bytes.Equal(got, v) {
			t.Errorf("killed after %d parts: %v", kill, err)
		}
		if n := b.Uploads(); n != 0 {
			t.Errorf("%d uploads are left", n)
		}
	}
	// The store has forgotten the upload, as by a rule of the bucket.
	s := shipping.Sender{Store: b, Patience: quick()}
	if _, err := s.Send(t.Context(), "v", v.source(), shipping.Progress{ID: "gone", Parts: []shipping.Part{{Frames: 1}}}); err != nil {
		t.Errorf("an upload that is gone: %v", err)
	}
}

// TestDamage: no damage goes unnoticed, whether checksums of the parts are known or not.
func TestDamage(t *testing.T) {
	b := shippingtest.New()
	sent := send(t, b, "good", filled(3).source())
	good := b.Object("good")
	r := rand.New(rand.NewPCG(3, 3))
	for i := range 20 {
		bad := bytes.Clone(good)
		at := r.IntN(len(bad))
		switch i % 3 {
		case 0:
			bad[at] ^= 0x10
		case 1:
			bad = bad[:at]
		case 2:
			bad = append(bad, bad[:100]...)
		}
		b.Set("bad", bad)
		for _, parts := range [][]shipping.Part{nil, sent.Parts} {
			if err := receive(b, "bad", parts, make(volume, size), true); !errors.Is(err, shipping.ErrDamaged) {
				t.Errorf("case %d at byte %d with %d parts: %v", i%3, at, len(parts), err)
			}
		}
	}
}

// TestTooSmall writes nothing beyond the volume.
func TestTooSmall(t *testing.T) {
	b := shippingtest.New()
	send(t, b, "v", filled(4).source())
	if err := receive(b, "v", nil, make(volume, size/2), true); !errors.Is(err, shipping.ErrTooSmall) {
		t.Errorf("error = %v", err)
	}
}

// TestZstdReadsIt: what is stored can be unpacked by the tool that LINSTOR uses.
func TestZstdReadsIt(t *testing.T) {
	if _, err := exec.LookPath("zstd"); err != nil {
		t.Skip("no zstd here")
	}
	b, v := shippingtest.New(), filled(5)
	send(t, b, "v", v.source())
	cmd := exec.Command("zstd", "-d")
	cmd.Stdin, cmd.Stderr = bytes.NewReader(b.Object("v")), os.Stderr
	raw, err := cmd.Output()
	if err != nil || len(raw) < size/4 {
		t.Fatalf("%d bytes, %v", len(raw), err)
	}
	cmd = exec.Command("zstd", "-q")
	cmd.Stdin = bytes.NewReader(raw)
	packed, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	b.Set("theirs", packed)
	got := make(volume, size)
	if err := receive(b, "theirs", nil, got, true); err != nil || !bytes.Equal(got, v) {
		t.Errorf("packed by zstd: %v", err)
	}
}
