package hostio

import (
	"context"
	"io"
)

// DiskOpener is implemented by hosts that provide direct access to the contents of block devices and image files.
type DiskOpener interface {
	// OpenDisk opens a block device or an image file, read-only unless write is set. It never creates the
	// file.
	OpenDisk(ctx context.Context, path string, write bool) (Disk, error)
	// OpenOutput starts a command that writes the contents of a volume to its standard output. Read returns
	// io.EOF only if the command succeeded. Close kills the command.
	OpenOutput(ctx context.Context, c Cmd) (io.ReadCloser, error)
}

// Disk is an open block device or image file. Offsets and lengths are in bytes.
type Disk interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	// Size returns the size of the device.
	Size() int64
	// DataRanges iterates over the ranges that may contain nonzero data.
	DataRanges(yield func(offset, length int64) bool) error
	// ZeroRange makes a range read as zeros, and deallocates it if possible.
	ZeroRange(offset, length int64) error
	// Sync makes all previous writes durable. Later reads come from the storage, not from a cache.
	Sync() error
}

// Extent is a range of a disk, in bytes.
type Extent struct{ Offset, Length int64 }

// ReadaheadDisabler is a Disk from which the host may read more than was requested.
type ReadaheadDisabler interface {
	// DisableReadahead asks the host to read only what is requested.
	DisableReadahead()
}

// BlockSharer is a Disk that can determine which of its blocks are physically shared with another Disk.
type BlockSharer interface {
	Disk
	// UnsharedExtents returns the ranges in which this disk may differ from other, in ascending order. An error only
	// means that the caller has to compare the contents instead.
	UnsharedExtents(other Disk) ([]Extent, error)
}
