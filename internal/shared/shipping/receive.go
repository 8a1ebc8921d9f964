package shipping

import (
	"bufio"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/zfsstream"
)

// Target is a volume to which a stream is written.
type Target interface {
	io.WriterAt
	// ZeroRange makes a range read as zeros.
	ZeroRange(offset, length int64) error
}

// Receiver downloads objects that a Sender or LINSTOR has created.
type Receiver struct {
	Store Store
	Retry RetryPolicy
	// DataKey is SentObject.DataKey.
	DataKey string
	// OnReceived, if not nil, is called with the number of bytes received from the store.
	OnReceived func(n int64)
	// From is the checkpoint that an earlier Receive of the same object to the same target has reached.
	From Checkpoint
	// OnCheckpoint, if not nil, is called once all data before a checkpoint has been written to the target.
	OnCheckpoint func(Checkpoint) error
}

// Checkpoint is the end of a part of an object, at which a download can be resumed. The zero value is the
// start of the object, which is the only checkpoint of native streams and of objects whose parts are unknown.
type Checkpoint struct {
	Parts int `json:"parts"`
	// Count counts the records in the completed parts.
	Count recordCounts `json:"count"`
}

// Receive writes the content of an object to a volume of size bytes. targetIsZeroed means that the volume
// reads as zeros, so empty blocks need not be written. parts lists the parts of the object and is used to
// verify them; it is empty for backups that other software created. If to is nil, the object is only
// verified.
func (r *Receiver) Receive(
	ctx context.Context, key string, parts []Part, to Target, size int64, targetIsZeroed bool,
) error {
	if r.From.Parts < 0 || r.From.Parts > max(len(parts)-1, 0) {
		return fmt.Errorf("read object %s: it has no part after part %d", key, r.From.Parts)
	}
	in := &objectReader{ctx: ctx, Receiver: r, key: key}
	defer in.close()
	for _, p := range parts[:r.From.Parts] {
		in.segment = parts[r.From.Parts].Segment
		if p.Segment == in.segment {
			in.offset += p.Bytes
		}
	}
	z, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true),
		zstd.WithDecoderMaxWindow(128<<20))
	if err != nil {
		return fmt.Errorf("cannot set up decompression: %w", err)
	}
	defer z.Close()
	plain := &decompressor{
		ctx:  ctx,
		z:    z,
		from: &partReader{r: in, parts: parts, index: r.From.Parts, sum: sha256.New()},
	}
	if err = z.Reset(plain.from); err == nil {
		err = r.unpack(plain, to, size, targetIsZeroed)
	}
	if errors.Is(err, ErrUnsupportedFormat) && len(parts) > 0 && parts[0].ChunkBytes > 0 {
		err = damagedError("%v", err) // the checksum of a group of parts comes too late to show that
	}
	if err != nil {
		return fmt.Errorf("cannot read object %s: %w", key, err)
	}
	return nil
}

// unpack detects the format of a stream and writes the stream to a volume.
func (r *Receiver) unpack(plain *decompressor, to Target, size int64, targetIsZeroed bool) error {
	stream := bufio.NewReader(plain)
	s := &recordReader{r: stream, seen: r.From.Count}
	if r.From.Parts > 0 {
		s.magic = magic
	} else {
		prefix, err := stream.Peek(zfsstream.MagicBytes)
		switch {
		case errors.Is(err, io.EOF):
			return damagedError("it ends before its first record")
		case zfsstream.HasMagic(prefix):
			return applyZFS(stream, to, size)
		case err != nil:
			return err
		}
	}
	if r.OnCheckpoint != nil {
		// A part ends at a record boundary, and nothing is read ahead of the record that is being written.
		plain.onPartDone = func(parts int) error { return r.OnCheckpoint(Checkpoint{parts, s.seen}) }
	}
	return apply(s, to, size, targetIsZeroed)
}

// apply writes the records of a stream to a volume.
func apply(s *recordReader, to Target, size int64, targetIsZeroed bool) error {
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
			return tooSmallError(h.offset+h.length, size)
		}
		switch {
		case h.kind == kindData:
			err = writeRecord(s.r, to, h, buf, targetIsZeroed)
		case h.kind == kindUnmap && to != nil && !targetIsZeroed:
			err = to.ZeroRange(h.offset, h.length)
		case h.kind&kindOptional != 0:
			_, err = io.CopyN(io.Discard, s.r, h.length)
		}
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return damagedError("it ends in the middle of a record")
		}
		if err != nil {
			return err
		}
	}
}

// ErrTooSmall is returned if the content does not fit into the volume.
var ErrTooSmall = errors.New("the volume is too small for the backup")

func tooSmallError(end, size int64) error {
	return fmt.Errorf("%w: it writes at byte %d, and the volume has %d bytes", ErrTooSmall, end, size)
}

// writeRecord writes the data of a record, treating all-zero blocks as holes.
func writeRecord(r io.Reader, to Target, h header, buf []byte, targetIsZeroed bool) error {
	for h.length > 0 {
		b := buf[:min(int64(len(buf)), h.length)]
		if _, err := io.ReadFull(r, b); err != nil {
			return err
		}
		if to != nil {
			if err := writeSparse(to, b, h.offset, targetIsZeroed); err != nil {
				return err
			}
		}
		h.offset, h.length = h.offset+int64(len(b)), h.length-int64(len(b))
	}
	return nil
}

func writeSparse(to Target, b []byte, offset int64, targetIsZeroed bool) error {
	for len(b) > 0 {
		n, empty := uniformPrefix(b)
		var err error
		switch {
		case !empty:
			_, err = to.WriteAt(b[:n], offset)
		case !targetIsZeroed:
			err = to.ZeroRange(offset, int64(n))
		}
		if err != nil {
			return fmt.Errorf("cannot write at byte %d: %w", offset, err)
		}
		b, offset = b[n:], offset+int64(n)
	}
	return nil
}

// uniformPrefix returns the length of the longest prefix of b whose blocks are either all zero or all
// nonzero.
func uniformPrefix(b []byte) (n int, empty bool) {
	empty = isZero(b[:min(blockBytes, len(b))])
	for n < len(b) {
		end := min(n+blockBytes, len(b))
		if isZero(b[n:end]) != empty {
			break
		}
		n = end
	}
	return n, empty
}

// objectReader reads an object and reopens it at the current offset if the connection breaks.
type objectReader struct {
	*Receiver
	ctx     context.Context
	key     string
	segment int
	offset  int64
	body    io.ReadCloser
}

// Read implements io.Reader.
func (o *objectReader) Read(b []byte) (n int, err error) {
	ended := false
	err = o.Retry.Do(o.ctx, func() (err error) {
		if o.body == nil {
			if o.body, err = o.Store.Open(o.ctx, link.SegmentKey(o.key, o.segment), o.offset); err != nil {
				o.body = nil
				return err
			}
		}
		n, err = o.body.Read(b)
		if errors.Is(err, io.EOF) {
			ended, err = n == 0, nil
		}
		if err != nil {
			o.close()
			if n > 0 {
				err = nil // the next call retries
			}
		}
		return err
	})
	o.offset += int64(n)
	if o.OnReceived != nil && n > 0 {
		o.OnReceived(int64(n))
	}
	if err == nil && ended {
		err = io.EOF
	}
	return n, err
}

func (o *objectReader) close() {
	if o.body != nil {
		_ = o.body.Close() // read-only, so Close cannot lose data
		o.body = nil
	}
}
