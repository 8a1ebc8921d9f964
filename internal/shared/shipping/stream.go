package shipping

import (
	"context"
	"io"
	"slices"
	"sync"
)

// Stream is an object that exists only while it is read: the same bytes each time, as its
// source does not change. Several may read it at a time.
type Stream struct {
	src Source
	// Read is told of bytes of the volume that have been dealt with, Sent of bytes that were
	// read; nil tells nobody.
	Read, Sent func(n int64)

	mu sync.Mutex
	// marks are the ends of frames that were made already, so that a reader that was cut off
	// goes on where it was without all of it being made again.
	marks []mark
}

// mark is the end of a frame in a stream.
type mark struct {
	position
	at    int64
	count tally
}

// NewStream makes the object of a source.
func NewStream(src Source) *Stream { return &Stream{src: src} }

// WriteFrom writes the object to w from a byte on.
func (s *Stream) WriteFrom(ctx context.Context, w io.Writer, from int64) error {
	at := s.before(from)
	out := &tail{w: w, skip: from - at.at, sent: s.Sent}
	frames := producer{src: &s.src, from: at.position, skipped: func(int64) {}}
	err := frames.run(ctx, func(f frame) error {
		if err := out.write(f.data); err != nil {
			return err
		}
		at.at, at.position = at.at+int64(len(f.data)), f.end
		at.count.add(f.count)
		if s.note(at) && s.Read != nil {
			s.Read(f.read)
		}
		return nil
	})
	if err != nil {
		return err
	}
	end, err := s.src.appendEnd(nil, at.count)
	if err != nil {
		return err
	}
	return out.write(end)
}

// before is the last known end of a frame that is not behind a byte.
func (s *Stream) before(from int64) mark {
	s.mu.Lock()
	defer s.mu.Unlock()
	i, exact := slices.BinarySearchFunc(s.marks, from, func(m mark, at int64) int { return int(min(max(m.at-at, -1), 1)) })
	switch {
	case exact:
		return s.marks[i]
	case i == 0:
		return mark{}
	}
	return s.marks[i-1]
}

// note keeps the end of a frame; false for one that is known.
func (s *Stream) note(m mark) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := len(s.marks); n > 0 && s.marks[n-1].frames >= m.frames {
		return false
	}
	s.marks = append(s.marks, m)
	return true
}

// tail leaves out the beginning of what it writes.
type tail struct {
	w    io.Writer
	skip int64
	sent func(int64)
}

func (t *tail) write(b []byte) error {
	n := min(t.skip, int64(len(b)))
	t.skip -= n
	if b = b[n:]; len(b) == 0 {
		return nil
	}
	_, err := t.w.Write(b)
	if err == nil && t.sent != nil {
		t.sent(int64(len(b)))
	}
	return err
}
