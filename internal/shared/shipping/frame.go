package shipping

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/klauspost/compress/zstd"
)

const (
	// block is what is looked at as a whole: it is in the stream or not.
	block = 64 << 10
	// frameBytes is how much of a volume is compressed at a time.
	frameBytes = 1 << 20
	// maxFrameBytes is room for a frame that cannot be compressed, with its headers.
	maxFrameBytes = frameBytes + block
)

// Extent is a range of a volume, in bytes.
type Extent struct{ Offset, Length int64 }

// Source is a volume that does not change while it is read.
type Source struct {
	Data io.ReaderAt
	// Extents are the ranges that are looked at, in order and without overlap.
	Extents []Extent
	// Base is the volume as it is in an earlier backup, on which this one rests; only what
	// differs is sent. Nil sends everything.
	Base io.ReaderAt
	// Native replaces the other fields where the storage makes the stream itself.
	Native *Native
}

// Bytes is how much there is to read; for a native stream an estimate.
func (s *Source) Bytes() int64 {
	if s.Native != nil {
		return s.Native.Bytes
	}
	return total(s.Extents)
}

// appendEnd appends the frame that ends the stream; a native stream brings its own end.
func (s *Source) appendEnd(data []byte, count tally) ([]byte, error) {
	if s.Native != nil {
		return data, nil
	}
	e, err := newEncoder()
	if err != nil {
		return nil, err
	}
	defer e.z.Close()
	return e.z.EncodeAll(count.appendEnd(nil), data), nil
}

// cursor walks over a source in frames, always the same ones.
type cursor struct {
	left []Extent
	at   int64
}

// next gives the ranges of the next frame; none at the end.
func (c *cursor) next() []Extent {
	var out []Extent
	for room := int64(frameBytes); room > 0 && len(c.left) > 0; {
		e := c.left[0]
		n := min(e.Length-c.at, room)
		out = append(out, Extent{e.Offset + c.at, n})
		c.at, room = c.at+n, room-n
		if c.at == e.Length {
			c.left, c.at = c.left[1:], 0
		}
	}
	return out
}

// frame is a compressed piece of a stream.
type frame struct {
	data  []byte
	count tally
	end   position
	// read is how many bytes of the volume it stands for.
	read int64
	err  error
}

// encoder makes frames; each worker has its own.
type encoder struct {
	z *zstd.Encoder
	// raw holds the records, data and base what was read.
	raw, data, base []byte
}

func newEncoder() (*encoder, error) {
	z, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest),
		zstd.WithWindowSize(1<<20), zstd.WithLowerEncoderMem(true), zstd.WithEncoderCRC(true))
	if err != nil {
		return nil, fmt.Errorf("set up the compression: %w", err)
	}
	return &encoder{z: z}, nil
}

// encode reads the ranges of a frame and compresses what is to be sent of them into a buffer.
func (e *encoder) encode(src *Source, j job, buffer []byte) frame {
	f := frame{data: buffer, end: j.end}
	if j.raw != nil {
		f.data, f.read = e.z.EncodeAll(j.raw, buffer), int64(len(j.raw))
		return f
	}
	e.raw = e.raw[:0]
	if j.end.frames == 1 {
		e.raw = head{kind: kindBegin}.append(e.raw)
		f.count.count(kindBegin)
	}
	for _, r := range j.ranges {
		if f.err = e.read(src, r); f.err != nil {
			return f
		}
		f.read += r.Length
		e.records(src, r, &f.count)
	}
	if len(e.raw) > 0 {
		f.data = e.z.EncodeAll(e.raw, buffer)
	}
	return f
}

func (e *encoder) read(src *Source, r Extent) error {
	e.data = grow(e.data, r.Length)
	if err := readAt(src.Data, e.data, r.Offset); err != nil {
		return fmt.Errorf("read the snapshot at byte %d: %w", r.Offset, err)
	}
	if src.Base == nil {
		return nil
	}
	e.base = grow(e.base, r.Length)
	if err := readAt(src.Base, e.base, r.Offset); err != nil {
		return fmt.Errorf("read the earlier snapshot at byte %d: %w", r.Offset, err)
	}
	return nil
}

// records writes those blocks that are to be sent, neighbours as one record.
func (e *encoder) records(src *Source, r Extent, count *tally) {
	begin := int64(-1)
	flush := func(end int64) {
		if begin < 0 {
			return
		}
		e.raw = head{offset: r.Offset + begin, length: end - begin, kind: kindData}.append(e.raw)
		e.raw = append(e.raw, e.data[begin:end]...)
		count.count(kindData)
		begin = -1
	}
	for at := int64(0); at < r.Length; {
		// Blocks lie where those of the volume do, wherever a range begins.
		end := min(at+block-(r.Offset+at)%block, r.Length)
		var sent bool
		switch {
		case src.Base != nil:
			sent = !bytes.Equal(e.data[at:end], e.base[at:end])
		default:
			sent = !zero(e.data[at:end])
		}
		switch {
		case !sent:
			flush(at)
		case begin < 0:
			begin = at
		}
		at = end
	}
	flush(r.Length)
}

func grow(b []byte, n int64) []byte {
	if int64(cap(b)) < n {
		return make([]byte, n)
	}
	return b[:n]
}

// readAt fills b; what a file lacks at its end reads as zeroes.
func readAt(r io.ReaderAt, b []byte, off int64) error {
	n, err := r.ReadAt(b, off)
	if err == io.EOF { //nolint:errorlint // ReaderAt answers it as it is
		clear(b[n:])
		err = nil
	}
	return err
}

// zeroes is what an empty block is compared with.
var zeroes [block]byte

func zero(b []byte) bool { return bytes.Equal(b, zeroes[:len(b)]) }

// Union are the ranges that are in either list; both are in order.
func Union(a, b []Extent) []Extent {
	all := slices.Concat(a, b)
	slices.SortFunc(all, func(x, y Extent) int { return cmp.Compare(x.Offset, y.Offset) })
	var out []Extent
	for _, e := range all {
		if n := len(out); n > 0 && e.Offset <= out[n-1].Offset+out[n-1].Length {
			out[n-1].Length = max(out[n-1].Length, e.Offset+e.Length-out[n-1].Offset)
			continue
		}
		out = append(out, e)
	}
	return out
}
