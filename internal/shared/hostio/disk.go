package hostio

import (
	"context"
	"io"
)

// Disks is a host whose devices and images can be read and written as a whole.
type Disks interface {
	// OpenDisk opens a block device, or a file that is the image of one, for reading or for
	// reading and writing. It is never made.
	OpenDisk(ctx context.Context, path string, write bool) (Disk, error)
	// OpenOutput starts a command that writes the content of a volume to its standard output.
	// Reading ends with io.EOF only if the command succeeded; closing kills the command.
	OpenOutput(ctx context.Context, c Cmd) (io.ReadCloser, error)
}

// Disk is an open device or image. Its offsets and lengths are in bytes.
type Disk interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	// Size is that of the device.
	Size() int64
	// Filled walks over the ranges that may hold anything but zeroes.
	Filled(yield func(offset, length int64) bool) error
	// Clear makes a range read as zeroes, and frees its space where that is possible.
	Clear(offset, length int64) error
	// Sync makes what was written durable.
	Sync() error
}

// Extent is a range of a disk, in bytes.
type Extent struct{ Offset, Length int64 }

// Sharer is a Disk that can tell where it has the very blocks of another one.
type Sharer interface {
	Disk
	// Unshared lists the ranges in which this disk may differ from the other one, in order. An
	// error only means that both have to be compared.
	Unshared(other Disk) ([]Extent, error)
}
