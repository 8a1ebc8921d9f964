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

var _ hostio.Disks = (*Host)(nil)

// disk is an open device or image.
type disk struct {
	f    *os.File
	size int64
	// image tells a regular file from a device.
	image bool
}

// OpenDisk opens a device or an image.
func (h *Host) OpenDisk(ctx context.Context, path string, write bool) (hostio.Disk, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	flags := os.O_RDONLY
	if write {
		flags = os.O_RDWR
	}
	f, err := os.OpenFile(path, flags, 0)
	if err != nil {
		return nil, err
	}
	d := &disk{f: f}
	info, err := f.Stat()
	if err == nil {
		d.image = info.Mode().IsRegular()
		if !d.image && info.Mode()&(os.ModeDevice|os.ModeCharDevice) != os.ModeDevice {
			err = fmt.Errorf("open %s: it is neither a block device nor a file", path)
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

// Size is that of the device.
func (d *disk) Size() int64 { return d.size }

// ReadAt reads, and does not let what is read once drive out what others have in memory.
func (d *disk) ReadAt(b []byte, off int64) (int, error) {
	n, err := d.f.ReadAt(b, off)
	if n > 0 {
		_ = unix.Fadvise(int(d.f.Fd()), off, int64(n), unix.FADV_DONTNEED) // only an advice
	}
	return n, err
}

// WriteAt writes.
func (d *disk) WriteAt(b []byte, off int64) (int, error) { return d.f.WriteAt(b, off) }

// Filled walks over what a file system has allocated; a device is filled as a whole.
func (d *disk) Filled(yield func(offset, length int64) bool) error {
	if !d.image {
		yield(0, d.size)
		return nil
	}
	for at := int64(0); at < d.size; {
		begin, err := unix.Seek(int(d.f.Fd()), at, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) {
			return nil // nothing but holes
		}
		if err != nil {
			return fmt.Errorf("look for data in %s: %w", d.f.Name(), err)
		}
		end, err := unix.Seek(int(d.f.Fd()), begin, unix.SEEK_HOLE)
		if err != nil {
			return fmt.Errorf("look for holes in %s: %w", d.f.Name(), err)
		}
		end = min(end, d.size)
		if end > begin && !yield(begin, end-begin) {
			return nil
		}
		at = max(end, at+1)
	}
	return nil
}

// Clear makes a range read as zeroes.
func (d *disk) Clear(off, length int64) error {
	err := unix.Fallocate(int(d.f.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, off, length)
	if err == nil || !errors.Is(err, unix.EOPNOTSUPP) && !errors.Is(err, unix.EINVAL) {
		return err
	}
	// Thin volumes cannot punch holes. Zeroes are written over data only, or they would fill the pool.
	const step = 64 << 10
	empty, old := make([]byte, min(length, step)), make([]byte, min(length, step))
	for length > 0 {
		n := min(length, step-off%step)
		_, err := d.f.ReadAt(old[:n], off)
		if err == nil && !bytes.Equal(old[:n], empty[:n]) {
			_, err = d.f.WriteAt(empty[:n], off)
		}
		if err != nil {
			return fmt.Errorf("clear %s at byte %d: %w", d.f.Name(), off, err)
		}
		off, length = off+n, length-n
	}
	return nil
}

// Sync makes what was written durable.
func (d *disk) Sync() error { return d.f.Sync() }

// Close closes the device.
func (d *disk) Close() error { return d.f.Close() }
