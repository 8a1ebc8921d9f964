package shipping

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
)

// NativeStream is a snapshot in the stream format of its storage, such as the output of "zfs send".
type NativeStream struct {
	// Open starts the stream at its first byte. A stream that fails must not end with io.EOF.
	Open func(context.Context) (io.ReadCloser, error)
	// Bytes is an estimate of the stream's length.
	Bytes int64
}

// errStreamChanged means that a native stream cannot be resumed because its bytes have changed, for example
// after a ZFS upgrade.
var errStreamChanged = errors.New("the snapshot stream differs from the data that was sent before")

// planNative splits a native stream into frames. The stream cannot seek, so the frames that were already sent
// are read again and verified by their checksum.
func (p *producer) planNative(ctx context.Context) error {
	in, err := p.src.Native.Open(ctx)
	if err != nil {
		return fmt.Errorf("cannot start the snapshot stream: %w", err)
	}
	defer in.Close() // errors are reported by Read
	table := crc32.MakeTable(crc32.Castagnoli)
	for pos := (position{}); ; {
		raw := p.buffers.get()[:frameBytes]
		n, err := io.ReadFull(in, raw)
		switch {
		case errors.Is(err, io.EOF) && pos.frames < p.from.frames:
			return errStreamChanged
		case errors.Is(err, io.EOF):
			return nil
		case err != nil && !errors.Is(err, io.ErrUnexpectedEOF):
			return fmt.Errorf("cannot read the snapshot stream: %w", err)
		}
		pos = position{pos.frames + 1, crc32.Update(pos.crc, table, raw[:n])}
		if pos.frames == p.from.frames && pos != p.from {
			return errStreamChanged
		}
		if pos.frames <= p.from.frames {
			p.onSkipped(int64(n))
			p.buffers.put(raw)
		} else if err := p.submit(ctx, job{raw: raw[:n], end: pos}); err != nil {
			return err
		}
	}
}
