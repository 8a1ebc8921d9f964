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
	// blockBytes is the granularity of a stream: a block is either included entirely or omitted.
	blockBytes = 64 << 10
	// frameBytes is the amount of volume data that is compressed as one frame.
	frameBytes = 1 << 20
	// maxFrameBytes is large enough for an incompressible frame and its headers.
	maxFrameBytes = frameBytes + blockBytes
)

// Extent is a range of a volume, in bytes.
type Extent struct{ Offset, Length int64 }

// Source is a volume that does not change while it is read.
type Source struct {
	Data io.ReaderAt
	// Extents lists the ranges to read, sorted and without overlap.
	Extents []Extent
	// Base is the content of the volume in the base backup of an incremental; only the differences are sent.
	// If Base is nil, everything is sent.
	Base io.ReaderAt
	// Native replaces the other fields if the storage generates the stream itself.
	Native *NativeStream
}

// Bytes returns the number of bytes to read, which is an estimate for a native stream.
func (s *Source) Bytes() int64 {
	if s.Native != nil {
		return s.Native.Bytes
	}
	return totalBytes(s.Extents)
}

// appendEnd appends the frame with the end record. A native stream already contains its own end record.
func (s *Source) appendEnd(data []byte, count recordCounts) ([]byte, error) {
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

// cursor splits a source into frames. The same source always yields the same frames.
type cursor struct {
	remaining []Extent
	offset    int64
}

// next returns the ranges of the next frame, or nil at the end.
func (c *cursor) next() []Extent {
	var out []Extent
	for remaining := int64(frameBytes); remaining > 0 && len(c.remaining) > 0; {
		e := c.remaining[0]
		n := min(e.Length-c.offset, remaining)
		out = append(out, Extent{e.Offset + c.offset, n})
		c.offset, remaining = c.offset+n, remaining-n
		if c.offset == e.Length {
			c.remaining, c.offset = c.remaining[1:], 0
		}
	}
	return out
}

// frame is a compressed piece of a stream.
type frame struct {
	data  []byte
	count recordCounts
	end   position
	// bytesRead is the number of volume bytes that the frame covers.
	bytesRead int64
	err       error
}

// encoder builds frames. Each worker has its own encoder.
type encoder struct {
	z *zstd.Encoder
	// raw holds the uncompressed records. data and base hold the bytes read from the source and from its
	// base.
	raw, data, base []byte
}

func newEncoder() (*encoder, error) {
	z, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest),
		zstd.WithWindowSize(1<<20), zstd.WithLowerEncoderMem(true), zstd.WithEncoderCRC(true))
	if err != nil {
		return nil, fmt.Errorf("cannot set up compression: %w", err)
	}
	return &encoder{z: z}, nil
}

// encode reads the ranges of a frame and compresses the blocks that must be sent into buffer.
func (e *encoder) encode(src *Source, j job, buffer []byte) frame {
	f := frame{data: buffer, end: j.end}
	if j.raw != nil {
		f.data, f.bytesRead = e.z.EncodeAll(j.raw, buffer), int64(len(j.raw))
		return f
	}
	e.raw = e.raw[:0]
	if j.end.frames == 1 {
		e.raw = header{kind: kindBegin}.append(e.raw)
		f.count.count(kindBegin)
	}
	for _, r := range j.ranges {
		f.err = e.read(src, r)
		if f.err != nil {
			return f
		}
		f.bytesRead += r.Length
		e.appendRecords(src, r, &f.count)
	}
	if len(e.raw) > 0 {
		f.data = e.z.EncodeAll(e.raw, buffer)
	}
	return f
}

func (e *encoder) read(src *Source, r Extent) error {
	e.data = grow(e.data, r.Length)
	if err := readAt(src.Data, e.data, r.Offset); err != nil {
		return fmt.Errorf("cannot read the snapshot at byte %d: %w", r.Offset, err)
	}
	if src.Base == nil {
		return nil
	}
	e.base = grow(e.base, r.Length)
	if err := readAt(src.Base, e.base, r.Offset); err != nil {
		return fmt.Errorf("cannot read the base snapshot at byte %d: %w", r.Offset, err)
	}
	return nil
}

// appendRecords appends the blocks that must be sent, merging adjacent blocks into one record.
func (e *encoder) appendRecords(src *Source, r Extent, count *recordCounts) {
	start := int64(-1)
	flush := func(end int64) {
		if start < 0 {
			return
		}
		e.raw = header{offset: r.Offset + start, length: end - start, kind: kindData}.append(e.raw)
		e.raw = append(e.raw, e.data[start:end]...)
		count.count(kindData)
		start = -1
	}
	for offset := int64(0); offset < r.Length; {
		// Blocks are aligned to the start of the volume, not to the start of the range.
		end := min(offset+blockBytes-(r.Offset+offset)%blockBytes, r.Length)
		var include bool
		switch {
		case src.Base != nil:
			include = !bytes.Equal(e.data[offset:end], e.base[offset:end])
		default:
			include = !isZero(e.data[offset:end])
		}
		switch {
		case !include:
			flush(offset)
		case start < 0:
			start = offset
		}
		offset = end
	}
	flush(r.Length)
}

func grow(b []byte, n int64) []byte {
	if int64(cap(b)) < n {
		return make([]byte, n)
	}
	return b[:n]
}

// readAt fills b. Bytes beyond the end of the file read as zeros.
func readAt(r io.ReaderAt, b []byte, off int64) error {
	n, err := r.ReadAt(b, off)
	if err == io.EOF { //nolint:errorlint // ReaderAt returns io.EOF unwrapped
		clear(b[n:])
		err = nil
	}
	return err
}

// zeroes is the reference for detecting all-zero blocks.
var zeroes [blockBytes]byte

func isZero(b []byte) bool { return bytes.Equal(b, zeroes[:len(b)]) }

// Union returns the merged ranges of two sorted lists.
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
