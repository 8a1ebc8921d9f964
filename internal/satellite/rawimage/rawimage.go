// Package rawimage copies raw disk images to and from the device of a volume on this host. It implements the
// satellite's part of 'holdfast volume import' and 'holdfast volume export'.
package rawimage

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"

	"github.com/holdfast-storage/holdfast/internal/satellite/oshost"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// Pipe is the file name for standard input and output.
const Pipe = "-"

// headBytes is how much of a volume is inspected to decide whether it is empty. Partition tables and file
// systems have their signatures there.
const headBytes = 1 << 20

// Job describes an import or an export.
type Job struct {
	Device, File string
	// Force allows overwriting a volume that is not empty, or an existing file.
	Force bool
	// In and Out are used if File is Pipe.
	In  io.Reader
	Out io.Writer
	// SizeBytes is the expected size of an imported image. If it is 0, a pipe must fill the volume.
	SizeBytes int64
	// OnProgress is called with the bytes that have been processed and the size of the volume.
	OnProgress func(done, total int64)
}

// Import writes the image to the device, zeroes the rest of the device, and verifies the data.
func (j Job) Import(ctx context.Context) (err error) {
	to, err := openDevice(ctx, j.Device, true)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, to.Close()) }()
	target := &lateZeroer{Disk: to}
	c := shipping.Copier{To: target, Size: to.Size(), Sync: to.Sync, OnBlock: j.onBlock(to.Size())}
	var head []byte
	pipe := &sequentialReader{r: bufio.NewReader(j.In)}
	if isFile(j.In) && j.File == Pipe {
		j.File = "/dev/stdin" // its size can be checked in advance
	}
	if j.File == Pipe {
		c.From, c.Extents = pipe, []shipping.Extent{{Length: to.Size()}}
		if head, err = pipe.r.Peek(magicBytes); errors.Is(err, io.EOF) {
			err = nil
		}
	} else {
		var from hostio.Disk
		if from, err = oshost.New().OpenDisk(ctx, j.File, false); err != nil {
			return fmt.Errorf("cannot read the image: %w; for a pipe, use - as the file", err)
		}
		defer from.Close() // read-only
		head, err = j.prepareFile(&c, from)
	}
	if err == nil {
		err = j.check(head, to)
	}
	if err != nil {
		return fmt.Errorf("%w; the volume is unchanged", err)
	}
	if err = c.Run(ctx, 0); err == nil && j.File == Pipe {
		err = pipe.checkEnd(to.Size(), cmp.Or(j.SizeBytes, to.Size()))
	}
	if err == nil {
		err = target.finish(ctx)
	}
	if err != nil {
		return fmt.Errorf("%w; the volume now holds an incomplete image, so repeat the import with --force", err)
	}
	return nil
}

// prepareFile makes an image file the source of a copy, and returns its first bytes.
func (j Job) prepareFile(c *shipping.Copier, from hostio.Disk) ([]byte, error) {
	if j.SizeBytes != 0 && j.SizeBytes != from.Size() {
		return nil, fmt.Errorf("the image has %d bytes, but --size-bytes is %d", from.Size(), j.SizeBytes)
	}
	if from.Size() > c.Size {
		return nil, tooLargeError(from.Size(), c.Size)
	}
	head := make([]byte, min(from.Size(), magicBytes))
	_, err := from.ReadAt(head, 0)
	c.From = from
	return head, errors.Join(err, from.DataRanges(func(offset, length int64) bool {
		c.Extents = append(c.Extents, shipping.Extent{Offset: offset, Length: length})
		return true
	}))
}

func tooLargeError(imageBytes, volumeBytes int64) error {
	return fmt.Errorf("the image has %d bytes, but the volume has only %d; "+
		"grow it with 'holdfast volume-definition set-size'", imageBytes, volumeBytes)
}

// isFile reports whether r is a regular file that has not been read yet.
func isFile(r io.Reader) bool {
	f, ok := r.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	offset, seekErr := f.Seek(0, io.SeekCurrent)
	return errors.Join(err, seekErr) == nil && info.Mode().IsRegular() && offset == 0
}

// check rejects an import that is probably a mistake. head is the start of the image.
func (j Job) check(head []byte, to hostio.Disk) error {
	switch {
	case len(head) == 0:
		return errors.New("the image is empty")
	case j.SizeBytes > to.Size():
		return tooLargeError(j.SizeBytes, to.Size())
	case containerFormat(head) != "":
		return fmt.Errorf("the image is in %s format; convert it with 'qemu-img convert -O raw'", containerFormat(head))
	case isCompressed(head):
		return errors.New("the image is compressed; decompress it into a pipe, and use - as the file")
	case j.Force:
		return nil
	}
	old := make([]byte, min(headBytes, to.Size()))
	if _, err := to.ReadAt(old, 0); err != nil {
		return fmt.Errorf("cannot read the volume: %w", err)
	}
	if len(bytes.Trim(old, "\x00")) > 0 {
		return errors.New("the volume may contain data (a new encrypted or thick volume also appears to); " +
			"pass --force to overwrite it")
	}
	return nil
}

// Export writes the content of the device to the image. A file is sparse, and appears only once it is complete
// and verified.
func (j Job) Export(ctx context.Context) (err error) {
	from, err := openDevice(ctx, j.Device, false)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	size := from.Size()
	if j.File == Pipe {
		buf := make([]byte, headBytes)
		for offset := int64(0); offset < size && err == nil; offset += headBytes {
			j.OnProgress(offset, size)
			_, err = io.CopyBuffer(struct{ io.Writer }{j.Out}, io.NewSectionReader(from, offset, headBytes), buf)
			err = errors.Join(err, ctx.Err())
		}
		return err
	}
	if info, err := os.Lstat(j.File); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file; name a file, or use - and redirect the output", j.File)
	} else if err == nil && !j.Force {
		return fmt.Errorf("%s exists; pass --force to replace it", j.File)
	}
	err = writeFile(ctx, j.File, size, func(to hostio.Disk) error {
		c := shipping.Copier{From: from, Extents: []shipping.Extent{{Length: size}}, To: to, Size: size,
			Zeros: shipping.SkipZeros, Sync: to.Sync, OnBlock: j.onBlock(size)}
		return c.Run(ctx, 0)
	})
	if err != nil {
		return fmt.Errorf("%s was not written: %w", j.File, err)
	}
	return nil
}

func (j Job) onBlock(total int64) func(end, _ int64) error {
	return func(end, _ int64) error { j.OnProgress(end, total); return nil }
}

// claimedDisk is a device that cannot be mounted while it is open.
type claimedDisk struct {
	hostio.Disk
	claim *os.File
}

func (d claimedDisk) Close() error { return errors.Join(d.Disk.Close(), d.claim.Close()) }

func openDevice(ctx context.Context, path string, write bool) (hostio.Disk, error) {
	mode := os.O_RDONLY
	if write {
		mode = os.O_RDWR
	}
	claim, err := os.OpenFile(path, mode|os.O_EXCL, 0)
	switch {
	case errors.Is(err, syscall.EBUSY):
		return nil, fmt.Errorf("%s is in use; unmount it or stop the application that uses it", path)
	case errors.Is(err, syscall.EROFS), errors.Is(err, syscall.EMEDIUMTYPE):
		return nil, fmt.Errorf("%w; the volume is in use on another node, has no quorum, or has auto-promote off", err)
	case errors.Is(err, os.ErrPermission):
		return nil, fmt.Errorf("%w; run the command as root", err)
	case err != nil:
		return nil, err
	}
	if process := oshost.FindOpener(path); process != "" {
		return nil, errors.Join(fmt.Errorf("%s is in use by %s; stop it first", path, process), claim.Close())
	}
	disk, err := oshost.New().OpenDisk(ctx, path, write)
	if err != nil {
		return nil, errors.Join(err, claim.Close())
	}
	return claimedDisk{disk, claim}, nil
}
