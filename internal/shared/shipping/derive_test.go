package shipping_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/iotest"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/shippingtest"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/zfsstream"
)

type readOnlyDisk struct {
	hostio.Disk
	data volume
}

func (d readOnlyDisk) ReadAt(b []byte, at int64) (int, error) {
	return bytes.NewReader(d.data).ReadAt(b, at)
}

func (d readOnlyDisk) Size() int64 { return int64(len(d.data)) }

func (d readOnlyDisk) DataRanges(yield func(int64, int64) bool) error { yield(0, d.Size()); return nil }

func (v volume) content(t *testing.T) shipping.Content {
	t.Helper()
	c, err := shipping.Digest(t.Context(), readOnlyDisk{data: v})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// TestContentFormat pins what existing backups have recorded.
func TestContentFormat(t *testing.T) {
	v := make(volume, 9<<20+512)
	copy(v[5000:], "first")
	copy(v[9<<20:], "last")
	c := v.content(t)
	if c.Digest != "xxh128:f45505bbbea758a6df6fc8c381ef0696" ||
		c.Sum.String() != "xxh128-sum4k:26777e30c724724d6be6c8b937413333" ||
		!bytes.Equal(c.Used.Bytes(), []byte{1, 2}) {
		t.Errorf("got %s, %s, %v", c.Digest, c.Sum, c.Used.Bytes())
	}
	if got := len(shipping.LoadUsedMap(nil, 16<<40).Bytes()); got != 4096 {
		t.Errorf("the map of 16 TiB has %d bytes", got)
	}
}

// TestDerivedSumOfResumedUpload covers uploads that read some blocks twice or not at all.
func TestDerivedSumOfResumedUpload(t *testing.T) {
	old, current := mixedVolume(1)[:16<<20], mixedVolume(2)[:16<<20]
	base, want := old.content(t), current.content(t).Sum
	stream := current.zfsStream()
	for name, observe := range map[string]func() (shipping.Source, shipping.Deriver){
		"blocks": func() (shipping.Source, shipping.Deriver) {
			src := current.source()
			src.Base = bytes.NewReader(old)
			derive := shipping.ObserveBlocks(&src, base.Sum, int64(len(old)))
			return src, derive
		},
		"ZFS": func() (shipping.Source, shipping.Deriver) {
			src := nativeSource(stream, io.EOF)
			return src, shipping.ObserveZFS(src.Native, bytes.NewReader(old), base, int64(len(old)))
		},
	} {
		var saved []shipping.Progress
		attempt := func(from shipping.Progress, save func(shipping.Progress) error) {
			src, derive := observe()
			s := shipping.Sender{Store: shippingtest.New(), Retry: quickRetry(), Save: save}
			if _, err := s.Send(t.Context(), "v", src, from); err != nil {
				t.Fatal(err)
			}
			if got, err := derive(t.Context()); err != nil || got.Sum != want {
				t.Errorf("%s, after %d parts: got %s (%v), want %s", name, len(from.Parts), got.Sum, err, want)
			}
		}
		attempt(shipping.Progress{}, func(p shipping.Progress) error { saved = append(saved, p); return nil })
		last := saved[len(saved)-1]
		if len(last.Parts) < 2 {
			t.Fatalf("%s: the object has only one part", name)
		}
		last.Parts = slices.Clone(last.Parts[:1])
		attempt(last, nil)

		_, derive := observe() // all parts are uploaded, so nothing is read
		if got, err := derive(t.Context()); err != nil || got.Sum != want {
			t.Errorf("%s, after all parts: got %s (%v), want %s", name, got.Sum, err, want)
		}
	}
}

func TestDerivedSumOfUnalignedExtents(t *testing.T) {
	old := volume(bytes.Repeat([]byte("old"), 7000))
	current := slices.Clone(old)
	src := shipping.Source{Data: bytes.NewReader(current), Base: bytes.NewReader(old)}
	for _, at := range []int64{100, 4000, 8190, 20990} {
		copy(current[at:], "change")
		src.Extents = append(src.Extents, shipping.Extent{Offset: at, Length: 6})
	}
	derive := shipping.ObserveBlocks(&src, old.content(t).Sum, int64(len(old)))
	send(t, shippingtest.New(), "v", src)
	if got, err := derive(t.Context()); err != nil || got.Sum != current.content(t).Sum {
		t.Errorf("got %s, %v", got.Sum, err)
	}
}

// TestUnexpectedZFSStreams expects no sum, and that the stream and its error reach the Sender unchanged.
func TestUnexpectedZFSStreams(t *testing.T) {
	old := make(volume, 1<<20)
	write := func(at, n int64) zfsstream.Change { return zfsstream.Change{Offset: at, Data: make([]byte, n)} }
	for name, stream := range map[string][]byte{
		"small blocks":   zfsstream.Encode(true, write(512, 512), write(8192, 4096)),
		"overlap":        zfsstream.Encode(true, write(0, 8192), write(4096, 4096)),
		"after the free": zfsstream.Encode(true, zfsstream.Change{Offset: 4096, Length: -1}, write(8192, 4096)),
		"beyond the end": zfsstream.Encode(true, write(1<<20, 4096)),
		"unknown format": bytes.Repeat([]byte("other"), 1000),
		"broken":         zfsstream.Encode(true, write(0, 4096))[:1000],
	} {
		// This reader reports its error only once.
		failing := io.MultiReader(bytes.NewReader(stream), &failOnce{})
		src := nativeSource(nil, nil)
		src.Native.Open = func(context.Context) (io.ReadCloser, error) { return io.NopCloser(failing), nil }
		derive := shipping.ObserveZFS(src.Native, bytes.NewReader(old), old.content(t), int64(len(old)))
		in, _ := src.Native.Open(t.Context())
		if got, err := io.ReadAll(in); !bytes.Equal(got, stream) || !errors.Is(err, iotest.ErrTimeout) {
			t.Errorf("%s: got %d of %d bytes, and %v", name, len(got), len(stream), err)
		}
		if _, err := derive(t.Context()); err == nil || errors.Is(err, iotest.ErrTimeout) != (name == "broken") {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

type failOnce struct{ hasFailed bool }

func (f *failOnce) Read([]byte) (int, error) {
	if f.hasFailed {
		return 0, io.EOF
	}
	f.hasFailed = true
	return 0, iotest.ErrTimeout
}
