package ship

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"

	"github.com/holdfast-storage/holdfast/internal/ship/zfsstream"
)

// Target takes the content of a volume.
type Target interface {
	io.WriterAt
	// Clear makes a range read as zeroes.
	Clear(offset, length int64) error
}

// Receiver reads objects back that a Sender or LINSTOR has made.
type Receiver struct {
	Store    Store
	Patience Patience
	// Got is told of bytes that have come from the store; nil tells nobody.
	Got func(n int64)
}

// Receive writes the content of an object to a volume of a size in bytes. fresh tells that the
// volume reads as zeroes, so that empty blocks need not be written. parts are those that the
// object was made of, and are compared; none are known of backups of others. A nil target only
// checks the object.
func (r *Receiver) Receive(ctx context.Context, key string, parts []Part, to Target, size int64, fresh bool) error {
	in := &object{ctx: ctx, Receiver: r, key: key}
	defer in.close()
	compressed := &checked{r: in, parts: parts}
	z, err := zstd.NewReader(compressed, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(128<<20))
	if err != nil {
		return fmt.Errorf("set up the decompression: %w", err)
	}
	defer z.Close()
	stream := bufio.NewReader(decoded{z, compressed})
	begin, err := stream.Peek(zfsstream.MagicBytes)
	switch {
	case errors.Is(err, io.EOF):
		err = damaged("it ends before its first record")
	case zfsstream.Is(begin):
		err = applyZFS(stream, to, size)
	case err == nil:
		err = apply(&records{r: stream}, to, size, fresh)
	}
	if err != nil {
		return fmt.Errorf("read object %s: %w", key, err)
	}
	return nil
}

// decoded tells damage that the decompression has found from a store that fails.
type decoded struct {
	z    *zstd.Decoder
	from *checked
}

func (d decoded) Read(b []byte) (int, error) {
	n, err := d.z.Read(b)
	switch {
	case err == nil:
		return n, nil
	case d.from.err != nil && d.from.err != io.EOF: //nolint:errorlint // a wrapped EOF is a connection that broke
		return n, d.from.err
	case errors.Is(err, io.EOF):
		return n, io.EOF
	}
	return n, damaged("%v", err)
}

// apply writes the records of a stream to a volume.
func apply(s *records, to Target, size int64, fresh bool) error {
	buf := make([]byte, 1<<20)
	for {
		h, err := s.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if h.kind <= kindUnmap && to != nil && h.offset+h.length > size {
			return tooSmall(h.offset+h.length, size)
		}
		switch {
		case h.kind == kindData:
			err = write(s.r, to, h, buf, fresh)
		case h.kind == kindUnmap && to != nil && !fresh:
			err = to.Clear(h.offset, h.length)
		case h.kind&kindOptional != 0:
			_, err = io.CopyN(io.Discard, s.r, h.length)
		}
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return damaged("it ends in the middle of a record")
		}
		if err != nil {
			return err
		}
	}
}

// ErrTooSmall is a volume that the content does not fit in.
var ErrTooSmall = errors.New("the volume is too small for the backup")

func tooSmall(end, size int64) error {
	return fmt.Errorf("%w: it writes at byte %d, and the volume has %d bytes", ErrTooSmall, end, size)
}

// write writes the data of a record, but for blocks that are empty.
func write(r io.Reader, to Target, h head, buf []byte, fresh bool) error {
	for h.length > 0 {
		b := buf[:min(int64(len(buf)), h.length)]
		if _, err := io.ReadFull(r, b); err != nil {
			return err
		}
		if to != nil {
			if err := put(to, b, h.offset, fresh); err != nil {
				return err
			}
		}
		h.offset, h.length = h.offset+int64(len(b)), h.length-int64(len(b))
	}
	return nil
}

func put(to Target, b []byte, at int64, fresh bool) error {
	for len(b) > 0 {
		n, empty := alike(b)
		var err error
		switch {
		case !empty:
			_, err = to.WriteAt(b[:n], at)
		case !fresh:
			err = to.Clear(at, int64(n))
		}
		if err != nil {
			return fmt.Errorf("write to the volume at byte %d: %w", at, err)
		}
		b, at = b[n:], at+int64(n)
	}
	return nil
}

// alike is the length of the longest beginning whose blocks are all empty, or all not.
func alike(b []byte) (n int, empty bool) {
	empty = zero(b[:min(block, len(b))])
	for n < len(b) {
		end := min(n+block, len(b))
		if zero(b[n:end]) != empty {
			break
		}
		n = end
	}
	return n, empty
}

// object reads an object, and opens it anew where the store breaks off.
type object struct {
	*Receiver
	ctx  context.Context
	key  string
	at   int64
	open io.ReadCloser
}

// Read implements io.Reader.
func (o *object) Read(b []byte) (n int, err error) {
	ended := false
	err = o.Patience.Try(o.ctx, func() (err error) {
		if o.open == nil {
			if o.open, err = o.Store.Open(o.ctx, o.key, o.at); err != nil {
				o.open = nil
				return err
			}
		}
		n, err = o.open.Read(b)
		if errors.Is(err, io.EOF) {
			ended, err = n == 0, nil
		}
		if err != nil {
			o.close()
			if n > 0 {
				err = nil // the next call tries again
			}
		}
		return err
	})
	o.at += int64(n)
	if o.Got != nil && n > 0 {
		o.Got(int64(n))
	}
	if err == nil && ended {
		err = io.EOF
	}
	return n, err
}

func (o *object) close() {
	if o.open != nil {
		_ = o.open.Close() // it was only read
		o.open = nil
	}
}

// checked hands on only whole parts, whose checksum is right.
type checked struct {
	r     io.Reader
	parts []Part
	ready bytes.Buffer
	begun bool
	// err stays, so that a part that was refused is never handed on.
	err error
}

// Read implements io.Reader.
func (c *checked) Read(b []byte) (n int, _ error) {
	if c.err == nil {
		n, c.err = c.read(b)
	}
	return n, c.err
}

func (c *checked) read(b []byte) (int, error) {
	if c.ready.Len() > 0 {
		return c.ready.Read(b)
	}
	if len(c.parts) == 0 {
		n, err := c.r.Read(b)
		if c.begun && n > 0 {
			return 0, damaged("it is longer than what was written")
		}
		return n, err
	}
	p := c.parts[0]
	// The length comes from the bucket: beyond a usual part, memory is taken only for bytes that arrive.
	c.ready.Reset()
	c.ready.Grow(int(min(max(p.Bytes, 0), PartBytes)) + maxFrameBytes)
	if _, err := io.CopyN(&c.ready, c.r, p.Bytes); errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return 0, damaged("it is shorter than what was written")
	} else if err != nil {
		return 0, err
	}
	if sum := sha256.Sum256(c.ready.Bytes()); !bytes.Equal(sum[:], p.Sum) {
		return 0, damaged("the checksum of a part of %d bytes is wrong", p.Bytes)
	}
	c.parts, c.begun = c.parts[1:], true
	return c.ready.Read(b)
}
