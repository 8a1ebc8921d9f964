package mounts

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

const (
	xfs = "xfs"
	// slowTimeout applies to commands that wait for the kernel, for example while it replays a journal.
	slowTimeout = 10 * time.Minute
	// slowReadBytes is how much of a volume is read before the user is told why that takes a while.
	slowReadBytes = 4 << 30
)

var errNoFileSystem = errors.New("the volume has no file system")

// fileSystem returns the type of the volume's file system, provided that it is supported.
func (t Table) fileSystem(ctx context.Context, e Entry) (string, error) {
	kind, err := layer.ProbeSignature(ctx, t.Host, e.Device)
	switch {
	case err != nil:
		return "", fmt.Errorf("%w; see 'holdfast explain resource %s'", err, e.Resource)
	case kind == "":
		return "", errNoFileSystem
	case !slices.Contains([]string{"ext2", "ext3", "ext4", xfs}, kind):
		return "", fmt.Errorf("the volume holds data (%s) that is neither ext4 nor XFS; use its device %s directly",
			kind, e.Device)
	}
	return kind, nil
}

// ensureFileSystem formats a volume that is blank, and reports whether it was. The lack of a signature proves
// nothing: a database may use the raw device, or the superblock may be damaged.
func (t Table) ensureFileSystem(ctx context.Context, e Entry, progress io.Writer) (bool, error) {
	if _, err := t.fileSystem(ctx, e); !errors.Is(err, errNoFileSystem) {
		return false, err
	}
	blank, err := isBlank(ctx, e.Device, progress)
	if err != nil {
		return false, fmt.Errorf("the volume has no file system, and was not formatted: %w", err)
	}
	if !blank {
		return false, fmt.Errorf("the volume has no file system, but may hold data (a new encrypted or thick volume "+
			"also appears to); if nothing on it is needed, run 'mkfs.ext4 %s' and repeat the command", e.Device)
	}
	c := hostio.Command("mkfs.ext4", "-q", "-E", "nodiscard", "--", e.Device)
	c.Timeout = slowTimeout
	if _, err = hostio.RunChecked(ctx, t.Host, c); hostio.IsNotInstalled(err) {
		return false, errors.New("the volume is blank, but mkfs.ext4 is missing; install the package e2fsprogs")
	}
	return err == nil, err
}

// isBlank reports whether a device that nothing else uses contains only zeros.
func isBlank(ctx context.Context, device string, progress io.Writer) (bool, error) {
	f, err := os.OpenFile(device, os.O_RDONLY|os.O_EXCL, 0)
	if errors.Is(err, syscall.EBUSY) {
		return false, fmt.Errorf("%s is in use; stop the application that uses it", device)
	}
	if err != nil {
		return false, err
	}
	defer f.Close() // read-only
	block, zeros := make([]byte, 1<<20), make([]byte, 1<<20)
	for total := int64(0); ctx.Err() == nil; {
		n, err := f.Read(block)
		switch total += int64(n); {
		case !bytes.Equal(block[:n], zeros[:n]):
			return false, nil
		case errors.Is(err, io.EOF):
			if process := findOpener(device); process != "" {
				return false, fmt.Errorf("%s is in use by %s; stop it first", device, process)
			}
			return total > 0, nil
		case err != nil:
			return false, err
		case total == slowReadBytes:
			fmt.Fprintln(progress, "Reading the whole volume, to be sure that it is blank. "+
				"'holdfast volume create --fs ext4' avoids this.")
		}
	}
	return false, ctx.Err()
}
