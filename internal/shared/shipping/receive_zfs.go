package shipping

import (
	"errors"
	"fmt"
	"io"

	"github.com/holdfast-storage/holdfast/internal/shared/shipping/zfsstream"
)

// applyZFS writes a stream of "zfs send" to a volume; a nil target only checks the stream.
func applyZFS(in io.Reader, to Target, size int64) error {
	stream, err := zfsstream.NewReader(in)
	for err == nil {
		var c zfsstream.Change
		if c, err = stream.Next(); err == nil && to != nil {
			err = applyChange(c, to, size, !stream.Incremental)
		}
	}
	switch {
	case err == io.EOF: //nolint:errorlint // a wrapped EOF is a connection that broke, not the stream's end
		return nil
	case errors.Is(err, zfsstream.ErrDamaged):
		return damaged("%v", err)
	case errors.Is(err, zfsstream.ErrUnsupported):
		return fmt.Errorf("%w: %w", ErrForeign, err)
	}
	return err
}

// applyChange leaves the holes of a full stream alone: its target begins as zeroes.
func applyChange(c zfsstream.Change, to Target, size int64, full bool) error {
	switch {
	case c.Data == nil && (full || c.Offset >= size || c.Length == 0):
		return nil
	case c.Data == nil:
		return to.Clear(c.Offset, min(c.Length, size-c.Offset))
	case c.Offset+c.Length > size:
		return tooSmall(c.Offset+c.Length, size)
	}
	return put(to, c.Data, c.Offset, full)
}
