//go:build linux

package oshost

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

var _ hostio.DiskOpener = (*Host)(nil)

// disk is an open block device or image file.
type disk struct {
	f    *os.File
	size int64
	// isImage is true for a regular file and false for a block device.
	isImage bool
}

// OpenDisk opens a block device or an image file.
func (h *Host) OpenDisk(ctx context.Context, path string, write bool) (hostio.Disk, error) {
	if write {
		return openDisk(ctx, path, os.O_RDWR)
	}
	return openDisk(ctx, path, os.O_RDONLY)
}

// ClaimDisk opens a block device for writing. It fails if the device is mounted or attached, and prevents both.
func (*Host) ClaimDisk(ctx context.Context, path string) (hostio.Disk, error) {
	return openDisk(ctx, path, os.O_RDWR|os.O_EXCL)
}

func openDisk(ctx context.Context, path string, flags int) (hostio.Disk, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(path, flags, 0)
	if err != nil {
		return nil, err
	}
	d := &disk{f: f}
	info, err := f.Stat()
	if err == nil {
		d.isImage = info.Mode().IsRegular()
		if !d.isImage && info.Mode()&(os.ModeDevice|os.ModeCharDevice) != os.ModeDevice {
			err = fmt.Errorf("open %s: not a block device or regular file", path)
		}
	}
	if err == nil {
		d.size, err = f.Seek(0, io.SeekEnd)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return d, nil
}

// Size returns the size in bytes.
func (d *disk) Size() int64 { return d.size }

// ReadAt reads from the disk and drops the data from the page cache, so that data that is read only once does
// not evict other data.
func (d *disk) ReadAt(b []byte, off int64) (int, error) {
	n, err := d.f.ReadAt(b, off)
	if n > 0 {
		_ = unix.Fadvise(int(d.f.Fd()), off, int64(n), unix.FADV_DONTNEED) // advisory only
	}
	return n, err
}

// DisableReadahead implements hostio.ReadaheadDisabler.
func (d *disk) DisableReadahead() {
	_ = unix.Fadvise(int(d.f.Fd()), 0, 0, unix.FADV_RANDOM) // advisory only
}

// WriteAt implements io.WriterAt.
func (d *disk) WriteAt(b []byte, off int64) (int, error) { return d.f.WriteAt(b, off) }

// DataRanges yields the allocated ranges of an image file. A block device is a single allocated range.
func (d *disk) DataRanges(yield func(offset, length int64) bool) error {
	if !d.isImage {
		yield(0, d.size)
		return nil
	}
	for pos := int64(0); pos < d.size; {
		start, err := unix.Seek(int(d.f.Fd()), pos, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) {
			return nil // only holes remain
		}
		if err != nil {
			return fmt.Errorf("cannot seek to data in %s: %w", d.f.Name(), err)
		}
		end, err := unix.Seek(int(d.f.Fd()), start, unix.SEEK_HOLE)
		if err != nil {
			return fmt.Errorf("cannot seek to a hole in %s: %w", d.f.Name(), err)
		}
		end = min(end, d.size)
		if end > start && !yield(start, end-start) {
			return nil
		}
		pos = max(end, pos+1)
	}
	return nil
}

// ZeroRange makes a range read as zeroes.
func (d *disk) ZeroRange(off, length int64) error {
	err := unix.Fallocate(int(d.f.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, off, length)
	if err == nil || (!errors.Is(err, unix.EOPNOTSUPP) && !errors.Is(err, unix.EINVAL)) {
		return err
	}
	// Thin volumes cannot punch holes. Write zeros only over nonzero data, to avoid filling the pool.
	const step = 64 << 10
	zeros, old := make([]byte, min(length, step)), make([]byte, min(length, step))
	for length > 0 {
		n := min(length, step-off%step)
		_, err := d.f.ReadAt(old[:n], off)
		if err == nil && !bytes.Equal(old[:n], zeros[:n]) {
			_, err = d.f.WriteAt(zeros[:n], off)
		}
		if err != nil {
			return fmt.Errorf("cannot clear %s at byte %d: %w", d.f.Name(), off, err)
		}
		off, length = off+n, length-n
	}
	return nil
}

// Sync flushes written data to stable storage, and drops it from the page cache.
func (d *disk) Sync() error {
	if err := d.f.Sync(); err != nil {
		return err
	}
	return unix.Fadvise(int(d.f.Fd()), 0, 0, unix.FADV_DONTNEED)
}

// Close closes the device.
func (d *disk) Close() error { return d.f.Close() }
