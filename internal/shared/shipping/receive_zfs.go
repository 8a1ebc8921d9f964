package shipping

import (
	"errors"
	"fmt"
	"io"

	"github.com/holdfast-storage/holdfast/internal/shared/shipping/zfsstream"
)

// applyZFS writes a "zfs send" stream to a volume. If to is nil, the stream is only verified.
func applyZFS(in io.Reader, to Target, size int64) error {
	stream, err := zfsstream.NewReader(in)
	for err == nil {
		var c zfsstream.Change
		if c, err = stream.Next(); err == nil && to != nil {
			err = applyChange(c, to, size, !stream.Incremental)
		}
	}
	switch {
	case err == io.EOF: //nolint:errorlint // a wrapped EOF is a broken connection, not the end of the stream
		return nil
	case errors.Is(err, zfsstream.ErrDamaged):
		return damagedError("%v", err)
	case errors.Is(err, zfsstream.ErrUnsupported):
		return fmt.Errorf("%w: %w", ErrUnsupportedFormat, err)
	}
	return err
}

// applyChange writes one change. It skips the holes of a full stream, whose target starts as all zeros.
func applyChange(c zfsstream.Change, to Target, size int64, full bool) error {
	emptyRange := c.Offset >= size || c.Length == 0
	switch {
	case c.Data == nil && (full || emptyRange):
		return nil
	case c.Data == nil:
		return to.ZeroRange(c.Offset, min(c.Length, size-c.Offset))
	case c.Offset+c.Length > size:
		return tooSmallError(c.Offset+c.Length, size)
	}
	return writeSparse(to, c.Data, c.Offset, full)
}
