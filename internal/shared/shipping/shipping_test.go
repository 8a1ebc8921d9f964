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
	"github.com/holdfast-storage/holdfast/test/tools"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const size = 40 << 20

// quickRetry returns a retry policy with almost no delay.
func quickRetry() shipping.RetryPolicy {
	return shipping.RetryPolicy{MaxAttempts: 5, InitialDelay: time.Millisecond, MaxDelay: time.Millisecond}
}

// volume is an in-memory volume.
type volume []byte

func (v volume) WriteAt(b []byte, at int64) (int, error) { return copy(v[at:], b), nil }

func (v volume) ZeroRange(at, n int64) error { clear(v[at : at+n]); return nil }

func (v volume) source() shipping.Source {
	return shipping.Source{Data: bytes.NewReader(v), Extents: []shipping.Extent{{Offset: 0, Length: int64(len(v))}}}
}

// mixedVolume returns a volume with a mix of incompressible data, text and holes.
func mixedVolume(seed uint64) volume {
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

func send(t *testing.T, b *shippingtest.Bucket, key string, src shipping.Source) shipping.SentObject {
	t.Helper()
	s := shipping.Sender{Store: b, Retry: quickRetry()}
	sent, err := s.Send(t.Context(), key, src, shipping.Progress{})
	if err != nil {
		t.Fatal(err)
	}
	return sent
}

func receive(b *shippingtest.Bucket, key string, parts []shipping.Part, to volume, fresh bool) error {
	r := shipping.Receiver{Store: b, Retry: quickRetry()}
	return r.Receive(context.Background(), key, parts, to, int64(len(to)), fresh)
}

// TestFullAndIncremental checks that restored data equals the data that was sent, even if connections to the
// store break.
func TestFullAndIncremental(t *testing.T) {
	b, first := shippingtest.New(), mixedVolume(1)
	var tries atomic.Int64
	b.Fail(func(op, _ string) error {
		if tries.Add(1)%3 == 0 {
			return shippingtest.ErrConnectionLost
		}
		return nil
	})
	b.BreakReads(2)
	full := send(t, b, "full", first.source())
	second := bytes.Clone(first)
	copy(second[5<<20:], "a change")
	clear(second[10<<20 : 12<<20])
	src := volume(second).source()
	src.Base = bytes.NewReader(first)
	inc := send(t, b, "inc", src)
	if inc.Bytes > full.Bytes/10 {
		t.Errorf("the incremental backup has %d bytes, the full backup %d", inc.Bytes, full.Bytes)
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
			t.Errorf("after restoring %s, the volume differs from the source", step.key)
		}
	}
}

// TestResume interrupts the sender after each of the first parts, and checks that it resumes without
// uploading a recorded part again.
func TestResume(t *testing.T) {
	b, v := shippingtest.New(), mixedVolume(2)
	for stopAfterParts := range 4 {
		ctx, cancel := context.WithCancel(t.Context())
		var saved shipping.Progress
		s := shipping.Sender{Store: b, Retry: quickRetry(), Save: func(p shipping.Progress) error {
			saved = shipping.Progress{
				ID:         p.ID,
				SourceHash: p.SourceHash,
				Parts:      append([]shipping.Part(nil), p.Parts...),
			}
			if len(p.Parts) >= stopAfterParts {
				cancel()
				return context.Canceled
			}
			return nil
		}}
		if _, err := s.Send(ctx, "v", v.source(), shipping.Progress{}); err == nil {
			t.Fatal("Send succeeded although it was interrupted")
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
		sent, err := s.Send(t.Context(), "v", v.source(), saved)
		if err != nil {
			t.Fatal(err)
		}
		if resent := int(parts.Load()) + len(saved.Parts) - len(sent.Parts); resent != 0 {
			t.Errorf("%d parts were sent again", resent)
		}
		got := make(volume, size)
		if err := receive(b, "v", sent.Parts, got, true); err != nil || !bytes.Equal(got, v) {
			t.Errorf("interrupted after %d parts: %v", stopAfterParts, err)
		}
		if n := b.UploadCount(); n != 0 {
			t.Errorf("%d uploads are left", n)
		}
	}
	// The store no longer has the upload, for example because of a lifecycle rule.
	s := shipping.Sender{Store: b, Retry: quickRetry()}
	if _, err := s.Send(t.Context(), "v", v.source(), shipping.Progress{
		ID:    "gone",
		Parts: []shipping.Part{{Frames: 1}},
	}); err != nil {
		t.Errorf("resuming a missing upload: %v", err)
	}
}

// TestDamage checks that all damage is detected, with and without the checksums of the parts.
func TestDamage(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	b := shippingtest.New()
	sent := send(t, b, "good", mixedVolume(3).source())
	intact := b.Object("good")
	r := rand.New(rand.NewPCG(3, 3))
	for i := range 20 {
		corrupt := bytes.Clone(intact)
		at := r.IntN(len(corrupt))
		switch i % 3 {
		case 0:
			corrupt[at] ^= 0x10
		case 1:
			corrupt = corrupt[:at]
		case 2:
			corrupt = append(corrupt, corrupt[:100]...)
		}
		b.Set("bad", corrupt)
		for _, parts := range [][]shipping.Part{nil, sent.Parts} {
			if err := receive(b, "bad", parts, make(volume, size), true); !errors.Is(err, shipping.ErrDamaged) {
				t.Errorf("case %d at byte %d with %d parts: %v", i%3, at, len(parts), err)
			}
		}
	}
}

// TestTooSmall checks that nothing is written beyond the end of the volume.
func TestTooSmall(t *testing.T) {
	b := shippingtest.New()
	send(t, b, "v", mixedVolume(4).source())
	if err := receive(b, "v", nil, make(volume, size/2), true); !errors.Is(err, shipping.ErrTooSmall) {
		t.Errorf("error = %v", err)
	}
}

// TestZstdCompatibility checks that objects are compatible with the zstd command, which LINSTOR uses.
func TestZstdCompatibility(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	if _, err := exec.LookPath("zstd"); err != nil {
		t.Skip("zstd is not installed")
	}
	b, v := shippingtest.New(), mixedVolume(5)
	send(t, b, "v", v.source())
	cmd := exec.Command("zstd", "-d")
	cmd.Stdin, cmd.Stderr = bytes.NewReader(b.Object("v")), os.Stderr
	raw, err := cmd.Output()
	if err != nil || len(raw) < size/4 {
		t.Fatalf("%d bytes, %v", len(raw), err)
	}
	cmd = exec.Command("zstd", "-q")
	cmd.Stdin = bytes.NewReader(raw)
	compressed, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	b.Set("theirs", compressed)
	got := make(volume, size)
	if err := receive(b, "theirs", nil, got, true); err != nil || !bytes.Equal(got, v) {
		t.Errorf("object compressed by zstd: %v", err)
	}
}
