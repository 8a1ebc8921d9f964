package shipping

import (
	"context"
	"io"
	"slices"
	"sync"
)

// Stream is an object that is generated on the fly while it is read. It yields the same bytes each time,
// because its source does not change. It supports concurrent readers.
type Stream struct {
	src Source
	// OnRead is called with the number of volume bytes that were processed, and OnSent with the number of
	// bytes that were written to a reader. Either may be nil.
	OnRead, OnSent func(n int64)

	mu sync.Mutex
	// boundaries lists the ends of the frames generated so far, so that an interrupted reader can resume
	// without regenerating everything.
	boundaries []boundary
}

// boundary is the end of a frame in a stream.
type boundary struct {
	position
	offset int64
	count  recordCounts
}

// NewStream returns the stream for a source.
func NewStream(src Source) *Stream { return &Stream{src: src} }

// WriteFrom writes the object to w, starting at byte offset from.
func (s *Stream) WriteFrom(ctx context.Context, w io.Writer, from int64) error {
	cur := s.boundaryBefore(from)
	out := &skipWriter{w: w, skip: from - cur.offset, onSent: s.OnSent}
	frames := producer{src: &s.src, from: cur.position, onSkipped: func(int64) {}}
	err := frames.run(ctx, func(f frame) error {
		if err := out.write(f.data); err != nil {
			return err
		}
		cur.offset, cur.position = cur.offset+int64(len(f.data)), f.end
		cur.count.add(f.count)
		if s.addBoundary(cur) && s.OnRead != nil {
			s.OnRead(f.bytesRead)
		}
		return nil
	})
	if err != nil {
		return err
	}
	end, err := s.src.appendEnd(nil, cur.count)
	if err != nil {
		return err
	}
	return out.write(end)
}

// boundaryBefore returns the last known frame boundary at or before the given offset.
func (s *Stream) boundaryBefore(from int64) boundary {
	s.mu.Lock()
	defer s.mu.Unlock()
	i, exact := slices.BinarySearchFunc(s.boundaries, from, func(m boundary, offset int64) int {
		return int(min(max(m.offset-offset, -1), 1))
	})
	switch {
	case exact:
		return s.boundaries[i]
	case i == 0:
		return boundary{}
	}
	return s.boundaries[i-1]
}

// addBoundary records the end of a frame and reports whether it was new.
func (s *Stream) addBoundary(m boundary) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := len(s.boundaries); n > 0 && s.boundaries[n-1].frames >= m.frames {
		return false
	}
	s.boundaries = append(s.boundaries, m)
	return true
}

// skipWriter discards the first skip bytes that are written to it.
type skipWriter struct {
	w      io.Writer
	skip   int64
	onSent func(int64)
}

func (t *skipWriter) write(b []byte) error {
	n := min(t.skip, int64(len(b)))
	t.skip -= n
	if b = b[n:]; len(b) == 0 {
		return nil
	}
	_, err := t.w.Write(b)
	if err == nil && t.onSent != nil {
		t.onSent(int64(len(b)))
	}
	return err
}
