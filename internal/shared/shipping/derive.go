package shipping

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
)

// Deriver returns the Content of an incremental source that has been sent, without a digest. It relies on the
// storage's list of changes: unlike Digest, it does not notice a change that the list omits. After an error, the
// upload is still valid, and only Digest can provide the sum.
type Deriver func(context.Context) (Content, error)

// ObserveBlocks makes an incremental source hash its blocks while a Sender reads them, so that they are read only
// once. The snapshot and its base have size bytes. The source must stay open until the result has been called.
func ObserveBlocks(src *Source, base BlockSum, size int64) Deriver {
	src.Extents = alignExtents(src.Extents, size)
	current, old := &summingReader{r: src.Data}, &summingReader{r: src.Base}
	src.Data, src.Base = current, old
	extents := src.Extents
	return func(ctx context.Context) (Content, error) {
		added, err := current.sumOf(ctx, extents)
		if err != nil {
			return Content{}, err
		}
		removed, err := old.sumOf(ctx, extents)
		return Content{Sum: base.plus(added).minus(removed)}, err
	}
}

// alignExtents extends ranges to whole blocks of a BlockSum, within a volume of size bytes.
func alignExtents(extents []Extent, size int64) []Extent {
	out := make([]Extent, 0, len(extents))
	for _, e := range extents {
		start := e.Offset - e.Offset%sumBlockBytes
		end := ceilDiv(e.Offset+e.Length, sumBlockBytes) * sumBlockBytes
		out = append(out, Extent{start, min(end, size) - start})
	}
	return Union(out, nil)
}

// summingReader adds up the blocks that are read through it. It supports concurrent reads.
type summingReader struct {
	r io.ReaderAt

	mu    sync.Mutex
	sum   BlockSum
	bytes int64
}

// ReadAt implements io.ReaderAt.
func (s *summingReader) ReadAt(b []byte, offset int64) (int, error) {
	n, err := s.r.ReadAt(b, offset)
	sum := sumBlocks(b[:n], offset)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sum, s.bytes = s.sum.plus(sum), s.bytes+int64(n)
	return n, err
}

// sumOf returns the sum of the ranges that were sent. It reads them again unless they were read exactly once: a resumed
// upload skips some, and a restarted one repeats some.
func (s *summingReader) sumOf(ctx context.Context, extents []Extent) (BlockSum, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.bytes == totalBytes(extents) {
		return s.sum, nil
	}
	return sumExtents(ctx, s.r, make([]byte, frameBytes), extents)
}

// sumExtents reads ranges that start at block boundaries, and returns their sum.
func sumExtents(ctx context.Context, r io.ReaderAt, buffer []byte, extents []Extent) (sum BlockSum, err error) {
	for _, e := range extents {
		for at, end := e.Offset, e.Offset+e.Length; at < end; at += int64(len(buffer)) {
			b := buffer[:min(int64(len(buffer)), end-at)]
			_, err := io.ReadFull(io.NewSectionReader(r, at, int64(len(b))), b)
			if err := errors.Join(err, ctx.Err()); err != nil {
				return sum, fmt.Errorf("cannot sum the blocks at byte %d: %w", at, err)
			}
			sum = sum.plus(sumBlocks(b, at))
		}
	}
	return sum, nil
}
