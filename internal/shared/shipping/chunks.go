package shipping

import (
	"fmt"
	"io"
)

// ReadableTarget is a Target that can also be read.
type ReadableTarget interface {
	Target
	io.ReaderAt
}

// ZeroingTarget wraps a target in a thin pool that does not zero new chunks. In such a pool, the first write
// to a chunk would expose stale data of other volumes in the rest of the chunk, where the backup has zeros.
// ZeroingTarget therefore zeroes a chunk before it is first partially written. chunk and size are in bytes.
func ZeroingTarget(to ReadableTarget, chunk, size int64) ReadableTarget {
	return &zeroingTarget{
		ReadableTarget: to,
		chunkBytes:     chunk,
		size:           size,
		lastChunk:      -1,
		buf:            make([]byte, min(chunk, frameBytes)),
	}
}

type zeroingTarget struct {
	ReadableTarget
	chunkBytes, size int64
	// lastChunk is the offset of the most recently zeroed chunk. Tracking one chunk is enough because streams
	// are written in ascending order.
	lastChunk int64
	buf       []byte
}

// WriteAt implements io.WriterAt.
func (w *zeroingTarget) WriteAt(b []byte, offset int64) (int, error) {
	for _, edge := range []int64{offset, offset + int64(len(b))} {
		if start := edge - edge%w.chunkBytes; start != edge && start != w.lastChunk {
			if err := w.zeroChunk(start); err != nil {
				return 0, fmt.Errorf("cannot zero the chunk at byte %d: %w", start, err)
			}
		}
	}
	return w.ReadableTarget.WriteAt(b, offset)
}

// zeroChunk writes zeros to the chunk at the given offset if the chunk currently reads as zeros. Such a chunk
// may be unallocated, and the write allocates it with known content.
func (w *zeroingTarget) zeroChunk(start int64) error {
	end, step := min(start+w.chunkBytes, w.size), int64(len(w.buf))
	for offset := start; offset < end; offset += step {
		b := w.buf[:min(step, end-offset)]
		if err := readAt(w.ReadableTarget, b, offset); err != nil {
			return err
		}
		if n, empty := uniformPrefix(b); !empty || n < len(b) {
			w.lastChunk = start
			return nil // the chunk is already allocated
		}
	}
	for offset := start; offset < end; offset += step {
		if _, err := w.ReadableTarget.WriteAt(w.buf[:min(step, end-offset)], offset); err != nil {
			return err
		}
	}
	w.lastChunk = start
	return nil
}
