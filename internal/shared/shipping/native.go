package shipping

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
)

// Native is a snapshot in the stream format of its own storage, such as that of "zfs send".
type Native struct {
	// Open starts the stream at its first byte. A stream that fails must not end with io.EOF.
	Open func(context.Context) (io.ReadCloser, error)
	// Bytes is an estimate of its length.
	Bytes int64
}

// errStreamChanged is a native stream that cannot be resumed, as after an update of ZFS.
var errStreamChanged = errors.New("the stream of the snapshot differs from what was sent before")

// planNative cuts a native stream into frames. Such a stream cannot seek, so that the frames that
// were sent already are read again, and compared by their checksum.
func (p *producer) planNative(ctx context.Context) error {
	in, err := p.src.Native.Open(ctx)
	if err != nil {
		return fmt.Errorf("start the stream of the snapshot: %w", err)
	}
	defer in.Close() // Read reports how it ended
	table := crc32.MakeTable(crc32.Castagnoli)
	for at := (position{}); ; {
		raw := p.buffers.get()[:frameBytes]
		n, err := io.ReadFull(in, raw)
		switch {
		case errors.Is(err, io.EOF) && at.frames < p.from.frames:
			return errStreamChanged
		case errors.Is(err, io.EOF):
			return nil
		case err != nil && !errors.Is(err, io.ErrUnexpectedEOF):
			return fmt.Errorf("read the stream of the snapshot: %w", err)
		}
		at = position{at.frames + 1, crc32.Update(at.crc, table, raw[:n])}
		if at.frames == p.from.frames && at != p.from {
			return errStreamChanged
		}
		if at.frames <= p.from.frames {
			p.skipped(int64(n))
			p.buffers.put(raw)
		} else if err := p.submit(ctx, job{raw: raw[:n], end: at}); err != nil {
			return err
		}
	}
}
