package shipping

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"

	"github.com/holdfast-storage/holdfast/test/tools"
)

// blockOffer is another node that offers the source of a Copier. edit changes the bytes in transit.
type blockOffer struct {
	ReadOnly
	source  Copier
	openErr error
	edit    func([]byte) []byte
}

func (o *blockOffer) Open(ctx context.Context, _ string, from int64) (io.ReadCloser, error) {
	var sent bytes.Buffer
	err := BlockSource(func(context.Context) (io.ReaderAt, []Extent, int64, func() error, error) {
		return o.source.From, o.source.Extents, o.source.Size, func() error { return nil }, o.openErr
	}).WriteFrom(ctx, &sent, from)
	if o.edit != nil {
		return io.NopCloser(bytes.NewReader(o.edit(sent.Bytes()))), err
	}
	return io.NopCloser(&sent), err
}

func TestRemoteCopy(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	// The offsets are at the start, within data, within a hole, and at the end.
	offsets := []int64{0, 2<<20 + 3*blockBytes, 4 << 20, 7 << 20}
	for zeros, old := range map[Zeros]byte{SkipZeros: 0, ClearZeros: 7, WriteZeros: 7} {
		for i, from := range offsets {
			for _, dataBytes := range offsets[max(i-1, 1):] {
				c, to, want := newCopier(old, zeros)
				clear(want[dataBytes:])
				copy(want, to.data[:from])
				err := c.RunRemote(t.Context(), from, &blockOffer{source: *c}, "", dataBytes)
				if err != nil || !bytes.Equal(to.data, want) {
					t.Errorf("zeros %d, bytes %d to %d: wrong data, or error %v", zeros, from, dataBytes, err)
				}
			}
		}
	}
}

func TestRemoteCopyFails(t *testing.T) {
	const headerBytes = 17
	editWith := func(f func([]byte) []byte) func(*blockOffer) { return func(o *blockOffer) { o.edit = f } }
	for name, tt := range map[string]struct {
		breakIt   func(*blockOffer)
		transient bool
	}{
		"cut in a block":     {editWith(func(b []byte) []byte { return b[:1000] }), true},
		"cut between blocks": {editWith(func(b []byte) []byte { return b[:headerBytes] }), true},
		"flipped bit":        {editWith(func(b []byte) []byte { b[1000] ^= 1; return b }), true},
		"huge block":         {editWith(func(b []byte) []byte { b[9] = 0xff; return b }), true},
		"negative offset":    {editWith(func(b []byte) []byte { b[1] = 0xff; return b }), false},
		"source is busy":     {func(o *blockOffer) { o.openErr = errors.New("busy") }, true},
		"source is short":    {func(o *blockOffer) { o.source.Size = 6 << 20 }, false},
		"read error":         {func(o *blockOffer) { o.source.From = bytes.NewReader(nil) }, false},
	} {
		c, _, _ := newCopier(0, SkipZeros)
		offer := &blockOffer{source: *c}
		tt.breakIt(offer)
		err := c.RunRemote(t.Context(), 0, offer, "", c.Size)
		if err == nil || errors.Is(err, ErrInterrupted) != tt.transient {
			t.Errorf("%s: got %v, want an error with transient = %t", name, err, tt.transient)
		}
	}
}
