package shipping

import (
	"fmt"
	"io"
)

// ReadableTarget is a Target that can be read, too.
type ReadableTarget interface {
	Target
	io.ReaderAt
}

// WholeChunks is a target in a thin pool that does not zero new chunks. The first write to a chunk
// would bring to light in the rest of it what other volumes have left there, where the backup has
// zeroes. So such a chunk is zeroed first. chunk and size are in bytes.
func WholeChunks(to ReadableTarget, chunk, size int64) Target {
	return &wholeChunks{ReadableTarget: to, chunk: chunk, size: size, last: -1, buf: make([]byte, min(chunk, frameBytes))}
}

type wholeChunks struct {
	ReadableTarget
	chunk, size int64
	// last is the beginning of the chunk that was filled last: streams go from front to back.
	last int64
	buf  []byte
}

// WriteAt implements io.WriterAt.
func (w *wholeChunks) WriteAt(b []byte, at int64) (int, error) {
	for _, edge := range []int64{at, at + int64(len(b))} {
		if begin := edge - edge%w.chunk; begin != edge && begin != w.last {
			if err := w.fill(begin); err != nil {
				return 0, fmt.Errorf("fill the chunk at byte %d: %w", begin, err)
			}
		}
	}
	return w.ReadableTarget.WriteAt(b, at)
}

// fill writes zeroes to a chunk that reads as zeroes.
func (w *wholeChunks) fill(begin int64) error {
	end, step := min(begin+w.chunk, w.size), int64(len(w.buf))
	for at := begin; at < end; at += step {
		b := w.buf[:min(step, end-at)]
		if err := readAt(w.ReadableTarget, b, at); err != nil {
			return err
		}
		if n, empty := alike(b); !empty || n < len(b) {
			w.last = begin
			return nil // it has its place in the pool already
		}
	}
	for at := begin; at < end; at += step {
		if _, err := w.ReadableTarget.WriteAt(w.buf[:min(step, end-at)], at); err != nil {
			return err
		}
	}
	w.last = begin
	return nil
}
