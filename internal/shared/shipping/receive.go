package shipping

import (
	"bufio"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"

	"github.com/holdfast-storage/holdfast/internal/shared/shipping/zfsstream"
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
	// From is how far an earlier Receive of the same object to the same target has come.
	From Mark
	// Passed is told of marks: all before the mark has been written to the target. nil tells nobody.
	Passed func(Mark) error
}

// Mark is the end of a part of an object, from where it can be received on; the zero value is the
// object's beginning. Native streams, and objects whose parts are not known, have no other marks.
type Mark struct {
	Parts int `json:"parts"`
	// Count are the records in those parts.
	Count tally `json:"count"`
}

// Receive writes the content of an object to a volume of a size in bytes. fresh tells that the
// volume reads as zeroes, so that empty blocks need not be written. parts are those that the
// object was made of, and are compared; none are known of backups of others. A nil target only
// checks the object.
func (r *Receiver) Receive(ctx context.Context, key string, parts []Part, to Target, size int64, fresh bool) error {
	if r.From.Parts < 0 || r.From.Parts > max(len(parts)-1, 0) {
		return fmt.Errorf("read object %s: it has no part after part %d", key, r.From.Parts)
	}
	in := &object{ctx: ctx, Receiver: r, key: key}
	defer in.close()
	for _, p := range parts[:r.From.Parts] {
		in.at += p.Bytes
	}
	z, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(128<<20))
	if err != nil {
		return fmt.Errorf("set up the decompression: %w", err)
	}
	defer z.Close()
	plain := &decoded{ctx: ctx, z: z, from: &checked{r: in, parts: parts, at: r.From.Parts, sum: sha256.New()}}
	if err = z.Reset(plain.from); err == nil {
		err = r.unpack(plain, to, size, fresh)
	}
	if err != nil {
		return fmt.Errorf("read object %s: %w", key, err)
	}
	return nil
}

// unpack writes a stream to a volume, in the format that its beginning shows.
func (r *Receiver) unpack(plain *decoded, to Target, size int64, fresh bool) error {
	stream := bufio.NewReader(plain)
	s := &records{r: stream, seen: r.From.Count}
	if r.From.Parts > 0 {
		s.magic = magic
	} else {
		begin, err := stream.Peek(zfsstream.MagicBytes)
		switch {
		case errors.Is(err, io.EOF):
			return damaged("it ends before its first record")
		case zfsstream.Is(begin):
			return applyZFS(stream, to, size)
		case err != nil:
			return err
		}
	}
	if r.Passed != nil {
		// A part ends with a record, and nothing is read ahead of the record that is being written.
		plain.passed = func(parts int) error { return r.Passed(Mark{parts, s.seen}) }
	}
	return apply(s, to, size, fresh)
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
