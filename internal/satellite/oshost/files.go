//go:build linux

package oshost

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// ReadFile returns the contents of a file.
func (h *Host) ReadFile(ctx context.Context, path string) ([]byte, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	// Reading a pipe or a device could block forever.
	if info, err := os.Stat(path); err == nil && info.Mode()&(fs.ModeNamedPipe|fs.ModeDevice) != 0 {
		return nil, &fs.PathError{Op: "read", Path: path, Err: errors.New("not a regular file")}
	}
	return os.ReadFile(path)
}

// Glob lists the paths that match a shell pattern.
func (h *Host) Glob(ctx context.Context, pattern string) ([]string, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	out, err := filepath.Glob(pattern)
	if err != nil {
		return nil, fmt.Errorf("cannot glob %s: %w", pattern, err)
	}
	slices.Sort(out)
	return out, nil
}

// Remove removes a file. It never removes a directory.
func (h *Host) Remove(ctx context.Context, path string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	defer h.pathLocks.lock(path)()
	// Also remove the temporary file that a crash during WriteFile may have left.
	if err := unlink(tempPath(path)); err != nil && !errors.Is(err, unix.ENAMETOOLONG) {
		return err
	}
	if err := unlink(path); err != nil {
		return err
	}
	if err := syncDir(filepath.Dir(path)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// unlink is like os.Remove, but it never removes a directory and ignores a missing file.
func unlink(path string) error {
	if err := unix.Unlink(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return &fs.PathError{Op: "remove", Path: path, Err: err}
	}
	return nil
}

// WriteFile writes a file atomically and durably.
func (h *Host) WriteFile(ctx context.Context, f hostio.File) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	defer h.pathLocks.lock(f.Path)()
	if f.Exclusive {
		// This is only a fast path. The link call is the authoritative check.
		if _, err := os.Lstat(f.Path); err == nil {
			return &fs.PathError{Op: "create", Path: f.Path, Err: unix.EEXIST}
		}
	}
	write := replace
	if f.Exclusive {
		write = create
	}
	if err := write(f); err != nil {
		return err
	}
	return syncDir(filepath.Dir(f.Path))
}

func syncDir(dir string) (err error) {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer func() {
		if cerr := d.Close(); err == nil {
			err = cerr
		}
	}()
	if err := d.Sync(); err != nil && !errors.Is(err, unix.EINVAL) {
		return err // EINVAL means that the file system does not sync directories
	}
	return nil
}
