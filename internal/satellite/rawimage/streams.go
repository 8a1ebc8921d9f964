package rawimage

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/holdfast-storage/holdfast/internal/satellite/oshost"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// sequentialReader presents a pipe, followed by endless zeros, to a caller that reads consecutive ranges.
type sequentialReader struct {
	r *bufio.Reader
	// bytes counts the bytes of the pipe.
	bytes int64
}

func (s *sequentialReader) ReadAt(b []byte, _ int64) (int, error) {
	n, err := io.ReadFull(s.r, b)
	s.bytes += int64(n)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		clear(b[n:])
		return len(b), nil
	}
	return n, err
}

// checkEnd returns an error unless the pipe has ended after exactly imageBytes. Only the length shows whether the
// command that wrote to the pipe has failed.
func (s *sequentialReader) checkEnd(volumeBytes, imageBytes int64) error {
	if _, err := s.r.Peek(1); !errors.Is(err, io.EOF) {
		return errors.Join(err, fmt.Errorf("the image is larger than the volume's %d bytes; "+
			"grow it with 'holdfast volume-definition set-size'", volumeBytes))
	}
	if s.bytes != imageBytes {
		return fmt.Errorf("the pipe ended after %d bytes instead of %d; check the command that writes to it, "+
			"or pass the size of the image with --size-bytes", s.bytes, imageBytes)
	}
	return nil
}

// lateZeroer zeroes large ranges only after all data has been written. In a thin pool that does not zero new
// chunks, a write would otherwise expose stale data in the ranges next to it. The layers above the pool hide its
// chunk size.
type lateZeroer struct {
	hostio.Disk
	pending []hostio.Extent
}

func (z *lateZeroer) ZeroRange(offset, length int64) error {
	last := len(z.pending) - 1
	switch {
	case length < headBytes:
		// The range may be part of a block that is about to be verified.
		_, err := z.WriteAt(make([]byte, length), offset)
		return err
	case last >= 0 && z.pending[last].Offset+z.pending[last].Length == offset:
		z.pending[last].Length += length
	default:
		z.pending = append(z.pending, hostio.Extent{Offset: offset, Length: length})
	}
	return nil
}

func (z *lateZeroer) finish(ctx context.Context) error {
	const step = 64 << 20 // keeps the command interruptible
	for _, e := range z.pending {
		for done := int64(0); done < e.Length; done += step {
			if err := errors.Join(ctx.Err(), z.Disk.ZeroRange(e.Offset+done, min(step, e.Length-done))); err != nil {
				return err
			}
		}
	}
	return z.Sync()
}

// writeFile fills a private temporary file of the given size, and renames it to name if that succeeds.
func writeFile(ctx context.Context, name string, size int64, fill func(hostio.Disk) error) (err error) {
	f, err := os.CreateTemp(filepath.Dir(name), "."+filepath.Base(name)+".partial-")
	if err != nil {
		return fmt.Errorf("cannot create a file in %s: %w", filepath.Dir(name), errors.Unwrap(err))
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.Remove(f.Name()))
		}
	}()
	if err := errors.Join(f.Truncate(size), f.Close()); err != nil {
		return err
	}
	to, err := oshost.New().OpenDisk(ctx, f.Name(), true)
	if err != nil {
		return err
	}
	if err := errors.Join(fill(to), to.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), name)
}
