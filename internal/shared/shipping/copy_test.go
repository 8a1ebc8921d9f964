package shipping

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"sync"
	"testing"
)

// copyTarget is a volume in memory that counts the bytes written to it.
type copyTarget struct {
	mu      sync.Mutex
	data    []byte
	written int
	// corruptAt is the offset of a byte that is stored incorrectly, or 0.
	corruptAt int64
}

func (v *copyTarget) ReadAt(b []byte, offset int64) (int, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return bytes.NewReader(v.data).ReadAt(b, offset)
}

func (v *copyTarget) WriteAt(b []byte, offset int64) (int, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.written += copy(v.data[offset:], b)
	if v.corruptAt > offset && v.corruptAt < offset+int64(len(b)) {
		v.data[v.corruptAt] ^= 1
	}
	return len(b), nil
}

func (v *copyTarget) ZeroRange(offset, length int64) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	clear(v.data[offset : offset+length])
	return nil
}

// newCopier returns a copier for a source with data in two extents and between them, and the expected content of
// a larger target that is filled with old.
func newCopier(old byte, zeros Zeros) (c *Copier, to *copyTarget, want []byte) {
	const mib = 1 << 20
	source := make([]byte, 6*mib)
	_, _ = rand.NewChaCha8([32]byte{}).Read(source) // never fails
	clear(source[mib : 2*mib+blockBytes])
	extents := []Extent{{Offset: blockBytes, Length: 3 * mib}, {Offset: 5 * mib, Length: mib - 512}}
	to, want = &copyTarget{data: bytes.Repeat([]byte{old}, 7*mib)}, make([]byte, 7*mib)
	for _, e := range extents {
		copy(want[e.Offset:], source[e.Offset:e.Offset+e.Length])
	}
	return &Copier{From: bytes.NewReader(source), Extents: extents, To: to, Size: 7 * mib, Zeros: zeros,
		Sync: func() error { return nil }}, to, want
}

func TestCopier(t *testing.T) {
	for _, tt := range []struct {
		zeros   Zeros
		old     byte
		written int
	}{{SkipZeros, 0, 3<<20 - blockBytes - 512}, {ClearZeros, 7, 3<<20 - blockBytes - 512}, {WriteZeros, 7, 7 << 20}} {
		c, to, want := newCopier(tt.old, tt.zeros)
		if err := c.Run(t.Context(), 0); err != nil || !bytes.Equal(to.data, want) || to.written != tt.written {
			t.Errorf("%+v: error %v, equal %t, wrote %d bytes", tt, err, bytes.Equal(to.data, want), to.written)
		}
	}
}

func TestCopierResumes(t *testing.T) {
	const from = 2<<20 + 3*blockBytes
	c, to, want := newCopier(7, ClearZeros)
	copy(want, to.data[:from])
	checkpoint := int64(0)
	c.OnCheckpoint = func(offset int64) error { checkpoint = offset; return nil }
	if err := c.Run(t.Context(), from); err != nil || !bytes.Equal(to.data, want) || checkpoint != c.Size {
		t.Errorf("error %v, equal %t, last checkpoint %d", err, bytes.Equal(to.data, want), checkpoint)
	}
}

func TestCopierFails(t *testing.T) {
	injected := errors.New("injected")
	for name, tt := range map[string]struct {
		breakIt func(*Copier, *copyTarget, context.CancelFunc)
		want    error
	}{
		"corruption": {func(_ *Copier, to *copyTarget, _ context.CancelFunc) { to.corruptAt = 5<<20 + 9 },
			ErrMismatch},
		"small target": {func(c *Copier, _ *copyTarget, _ context.CancelFunc) { c.Size = 5 << 20 }, ErrTooSmall},
		"short source": {func(c *Copier, _ *copyTarget, _ context.CancelFunc) {
			c.From = io.NewSectionReader(c.From, 0, 5<<20)
		}, io.EOF},
		"sync": {func(c *Copier, _ *copyTarget, _ context.CancelFunc) { c.Sync = func() error { return injected } },
			injected},
		"cancellation": {func(c *Copier, _ *copyTarget, cancel context.CancelFunc) {
			c.OnBlock = func(int64, int64) error { cancel(); return nil }
		}, context.Canceled},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		c, to, _ := newCopier(0, SkipZeros)
		c.OnCheckpoint = func(offset int64) error { t.Errorf("%s: checkpoint at %d", name, offset); return nil }
		tt.breakIt(c, to, cancel)
		if err := c.Run(ctx, 0); !errors.Is(err, tt.want) {
			t.Errorf("%s: got %v, want %v", name, err, tt.want)
		}
		cancel()
	}
}
