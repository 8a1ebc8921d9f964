package shipping

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"golang.org/x/sync/errgroup"
)

const (
	// copyBlockBytes is the size of one read, and copyBuffers the number of reads that may wait to be written.
	copyBlockBytes = 1 << 20
	copyBuffers    = 4
	// segmentBytes is the amount that is written before it is synced and verified.
	segmentBytes = 64 << 20
)

// ErrMismatch is returned if a copy does not read back as it was written.
var ErrMismatch = errors.New("the data differs from the source when it is read back")

// Zeros selects how a Copier treats the parts of a source that contain only zeros.
type Zeros int

// The ways to copy zeros.
const (
	// ClearZeros uses ZeroRange, which does not allocate space in a thin pool.
	ClearZeros Zeros = iota
	// SkipZeros is for a target that already reads as zeros.
	SkipZeros
	// WriteZeros is for a target that stores zeros like any other data, such as an encrypted volume.
	WriteZeros
)

// Copier copies the content of a volume to another volume. It reads back the blocks with data, and compares
// checksums. Ranges that it skips or clears are not read back. Offsets and sizes are in bytes.
type Copier struct {
	From io.ReaderAt
	// Extents lists the ranges of From that are copied, in ascending order. The rest of the target becomes zeros.
	Extents []Extent
	To      ReadableTarget
	// Size is the size of the target. No extent may end after it.
	Size  int64
	Zeros Zeros
	// Sync makes the writes to the target durable, and ensures that later reads come from its storage.
	Sync func() error
	// OnBlock, if not nil, is called before a block is written, with the offset of its end and the number of
	// bytes that it will occupy. It may block to limit the rate. An error ends the copy.
	OnBlock func(end, bytes int64) error
	// OnCheckpoint, if not nil, is called with an offset up to which the target is durable and verified.
	OnCheckpoint func(offset int64) error
	// moreExtents, if not nil, continues Extents. It returns nothing at the end.
	moreExtents func() ([]Extent, error)
}

// block is a range of the target. Its data is nil if the range is a hole.
type block struct {
	Extent
	data []byte
	sum  uint32
}

// segment lists the blocks with data between the previous checkpoint and end.
type segment struct {
	blocks []block
	end    int64
}

// Run copies everything after from, which is 0 or a checkpoint of an earlier run. The error is nil only if the
// entire target is durable and its data is verified.
func (c *Copier) Run(ctx context.Context, from int64) error {
	if n := len(c.Extents); n > 0 && c.Extents[n-1].Offset+c.Extents[n-1].Length > c.Size {
		return tooSmallError(c.Extents[n-1].Offset+c.Extents[n-1].Length, c.Size)
	}
	blocks, segments := make(chan block, copyBuffers), make(chan segment)
	buffers := newFreeList(copyBuffers+2, copyBlockBytes)
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { defer close(blocks); return c.read(ctx, from, buffers, blocks) })
	g.Go(func() error { defer close(segments); return c.write(ctx, from, buffers, blocks, segments) })
	g.Go(func() error { return c.verify(ctx, segments) })
	return g.Wait()
}

// read sends consecutive blocks from offset to the end of the target.
func (c *Copier) read(ctx context.Context, offset int64, buffers freeList, out chan<- block) error {
	for remaining := c.Extents; offset < c.Size; {
		if len(remaining) == 0 && c.moreExtents != nil {
			var err error
			if remaining, err = c.moreExtents(); err != nil {
				return err
			}
		}
		next := Extent{Offset: c.Size}
		if len(remaining) > 0 {
			next = remaining[0]
		}
		b := block{Extent: Extent{Offset: offset}}
		switch {
		case offset < next.Offset && c.Zeros != WriteZeros:
			b.Length = min(next.Offset-offset, segmentBytes)
		case offset < next.Offset:
			b.Length = min(next.Offset-offset, copyBlockBytes)
			b.data = buffers.get()[:b.Length]
			clear(b.data)
		case offset < next.Offset+next.Length:
			b.Length = min(next.Offset+next.Length-offset, copyBlockBytes)
			b.data = buffers.get()[:b.Length]
			if err := readFull(c.From, b.data, offset); err != nil {
				return fmt.Errorf("cannot read the source at byte %d: %w", offset, err)
			}
		default:
			remaining = remaining[1:]
			continue
		}
		if c.Zeros != WriteZeros && b.data != nil && isEmpty(b.data) {
			buffers.put(b.data)
			b.data = nil
		}
		b.sum = checksum(b.data)
		if err := sendOrCancel(ctx, out, b); err != nil {
			return err
		}
		offset += b.Length
	}
	return nil
}

func (c *Copier) write(ctx context.Context, from int64, buffers freeList, in <-chan block, out chan<- segment) error {
	s, pending := segment{end: from}, int64(0)
	for b := range in {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := c.writeBlock(b); err != nil {
			return err
		}
		s.end = b.Offset + b.Length
		if b.data != nil || c.Zeros == ClearZeros {
			pending += b.Length
		}
		if b.data != nil {
			buffers.put(b.data)
			s.blocks = append(s.blocks, block{Extent: b.Extent, sum: b.sum})
		}
		if pending < segmentBytes && s.end < c.Size {
			continue
		}
		if err := sendOrCancel(ctx, out, s); err != nil {
			return err
		}
		s.blocks, pending = nil, 0
	}
	return nil
}

func (c *Copier) writeBlock(b block) (err error) {
	if c.OnBlock != nil {
		if err := c.OnBlock(b.Offset+b.Length, int64(len(b.data))); err != nil {
			return err
		}
	}
	switch {
	case c.Zeros == WriteZeros:
		_, err = c.To.WriteAt(b.data, b.Offset)
	case b.data != nil:
		return writeSparse(c.To, b.data, b.Offset, c.Zeros == SkipZeros)
	case c.Zeros == ClearZeros:
		err = c.To.ZeroRange(b.Offset, b.Length)
	}
	if err != nil {
		return fmt.Errorf("cannot write at byte %d: %w", b.Offset, err)
	}
	return nil
}

// verify checks one segment while the next is being written.
func (c *Copier) verify(ctx context.Context, in <-chan segment) error {
	buf := make([]byte, copyBlockBytes)
	for s := range in {
		if err := c.Sync(); err != nil {
			return fmt.Errorf("cannot write before byte %d: %w", s.end, err)
		}
		for _, b := range s.blocks {
			err := ctx.Err()
			if err == nil {
				err = readFull(c.To, buf[:b.Length], b.Offset)
			}
			if err == nil && checksum(buf[:b.Length]) != b.sum {
				err = ErrMismatch
			}
			if err != nil {
				return fmt.Errorf("cannot verify the data at byte %d: %w", b.Offset, err)
			}
		}
		if c.OnCheckpoint != nil {
			if err := c.OnCheckpoint(s.end); err != nil {
				return err
			}
		}
	}
	return nil
}

// readFull fills b. Unlike readAt, it fails at the end of the file.
func readFull(r io.ReaderAt, b []byte, offset int64) error {
	if n, err := r.ReadAt(b, offset); n < len(b) {
		return err
	}
	return nil
}

func isEmpty(b []byte) bool {
	n, empty := uniformPrefix(b)
	return empty && n == len(b)
}

func checksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

func sendOrCancel[T any](ctx context.Context, to chan<- T, value T) error {
	select {
	case to <- value:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
