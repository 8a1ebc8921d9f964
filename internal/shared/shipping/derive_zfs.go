package shipping

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"

	"github.com/holdfast-storage/holdfast/internal/shared/shipping/zfsstream"
)

// ObserveZFS is like ObserveBlocks for an incremental "zfs send" stream. It takes the new blocks from the stream, and
// reads those that they replace from old, the device of the base snapshot.
func ObserveZFS(stream *NativeStream, old io.ReaderAt, base Content, size int64) Deriver {
	var last *zfsObserver
	open := stream.Open
	stream.Open = func(ctx context.Context) (io.ReadCloser, error) {
		in, err := open(ctx)
		if err != nil {
			return nil, err
		}
		last = &zfsObserver{Closer: in, ctx: ctx, in: &stickyReader{r: bufio.NewReader(in)}, old: old,
			oldUsed: base.Used, size: size, buffer: make([]byte, frameBytes), freedFrom: size,
			content: Content{Sum: base.Sum, Used: base.Used.clone()}}
		return last, nil
	}
	return func(ctx context.Context) (Content, error) {
		if last == nil { // an earlier process has uploaded all parts
			in, err := stream.Open(ctx)
			if err != nil {
				return Content{}, fmt.Errorf("cannot start the snapshot stream: %w", err)
			}
			_, _ = io.Copy(io.Discard, in) // errors end up in last.err
			_ = in.Close()
		}
		if last.err != io.EOF { //nolint:errorlint // a wrapped EOF is not the end of the stream
			return Content{}, fmt.Errorf("cannot follow the snapshot stream to its end: %w", last.err)
		}
		freed, err := sumExtents(ctx, old, last.buffer, base.Used.within(Extent{last.freedFrom, size - last.freedFrom}))
		return Content{Sum: last.content.Sum.minus(freed), Used: last.content.Used}, err
	}
}

// zfsObserver passes a stream on unchanged, also if it cannot follow it.
type zfsObserver struct {
	io.Closer
	ctx     context.Context
	in      io.Reader
	old     io.ReaderAt
	oldUsed UsedMap
	size    int64

	parser *zfsstream.Reader
	// parsed holds the bytes that the parser has consumed, until they are passed on.
	parsed bytes.Buffer
	buffer []byte
	// content includes the changes below the offset next. The stream frees everything after freedFrom.
	content         Content
	next, freedFrom int64
	// err is why the parser has stopped. It is io.EOF at the end of a valid stream.
	err error
}

// Read implements io.Reader.
func (o *zfsObserver) Read(b []byte) (int, error) {
	for o.parsed.Len() == 0 && o.err == nil {
		o.err = o.parseRecord()
	}
	if o.parsed.Len() > 0 {
		return o.parsed.Read(b)
	}
	return o.in.Read(b)
}

func (o *zfsObserver) parseRecord() (err error) {
	if o.parser == nil {
		o.parser, err = zfsstream.NewReader(io.TeeReader(o.in, &o.parsed))
		return err
	}
	c, err := o.parser.Next()
	if err != nil {
		return err
	}
	return o.add(c)
}

// add accounts for a change. Each block must be counted once. That needs no list of ranges, because ZFS sends changes
// in ascending order, except that it frees the end of the volume first.
func (o *zfsObserver) add(c zfsstream.Change) error {
	isFree, end := c.Data == nil, c.Offset+c.Length
	if isFree {
		if end = min(end, o.freedFrom); c.Offset >= end {
			return nil
		}
	}
	isAligned := c.Offset%sumBlockBytes == 0 && (end%sumBlockBytes == 0 || end == o.size)
	if !isAligned || c.Offset < o.next || end > o.freedFrom {
		return fmt.Errorf("the change of %d bytes at byte %d is unaligned or out of order", c.Length, c.Offset)
	}
	if isFree && end == o.freedFrom {
		o.freedFrom = c.Offset
		return nil
	}
	changed := Extent{c.Offset, end - c.Offset}
	if !isFree {
		o.content.Used.mark(changed)
	}
	replaced, err := sumExtents(o.ctx, o.old, o.buffer, o.oldUsed.within(changed))
	o.content.Sum, o.next = o.content.Sum.plus(sumBlocks(c.Data, c.Offset)).minus(replaced), end
	return err
}

// stickyReader repeats its first error, which the parser would otherwise hide from the Sender.
type stickyReader struct {
	r   io.Reader
	err error
}

// Read implements io.Reader.
func (s *stickyReader) Read(b []byte) (n int, err error) {
	if s.err == nil {
		n, s.err = s.r.Read(b)
	}
	return n, s.err
}
