//go:build linux

package oshost

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// tempPath returns the temporary name for a file that is being written. The name is fixed, so that leftovers
// from a crash are overwritten instead of accumulating.
func tempPath(path string) string {
	return filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+".holdfast-new")
}

// replace writes a temporary file and renames it over the target.
func replace(f hostio.File) error {
	tmp := tempPath(f.Path)
	if err := writeTemporary(tmp, f); err != nil {
		return errors.Join(err, unlink(tmp))
	}
	if err := os.Rename(tmp, f.Path); err != nil {
		return errors.Join(err, unlink(tmp))
	}
	return nil
}

// create writes a file and links it to its name, failing if the name exists. The file is unnamed until then
// (O_TMPFILE), so a crash leaves nothing behind. If the file system does not support that, a temporary name
// is used.
func create(f hostio.File) error {
	mode := fs.FileMode(orDefault(f.Mode, 0o600))
	fd, err := unix.Open(filepath.Dir(f.Path), unix.O_TMPFILE|unix.O_WRONLY|unix.O_CLOEXEC, uint32(mode))
	if errors.Is(err, unix.EOPNOTSUPP) || errors.Is(err, unix.EISDIR) || errors.Is(err, unix.EINVAL) {
		return createNamed(f)
	}
	if err != nil {
		return &fs.PathError{Op: "create", Path: f.Path, Err: err}
	}
	w := os.NewFile(uintptr(fd), f.Path)
	defer w.Close() // already synced, so no data can be lost
	if err := writeSynced(w, f.Data, mode); err != nil {
		return err
	}
	// AT_EMPTY_PATH requires a capability that root in a container may not have.
	err = unix.Linkat(unix.AT_FDCWD, fmt.Sprintf("/proc/self/fd/%d", fd), unix.AT_FDCWD, f.Path, unix.AT_SYMLINK_FOLLOW)
	if err != nil {
		return &fs.PathError{Op: "create", Path: f.Path, Err: err}
	}
	return nil
}

func createNamed(f hostio.File) error {
	tmp := tempPath(f.Path)
	if err := writeTemporary(tmp, f); err != nil {
		return errors.Join(err, unlink(tmp))
	}
	err := unix.Link(tmp, f.Path)
	if errors.Is(err, unix.EPERM) || errors.Is(err, unix.EOPNOTSUPP) {
		// The file system has no hard links (vfat, some FUSE). RENAME_NOREPLACE also fails if the name
		// exists.
		err = unix.Renameat2(unix.AT_FDCWD, tmp, unix.AT_FDCWD, f.Path, unix.RENAME_NOREPLACE)
	}
	if err != nil {
		err = &fs.PathError{Op: "create", Path: f.Path, Err: err}
	}
	return errors.Join(err, unlink(tmp))
}

func writeTemporary(tmp string, f hostio.File) error {
	if err := unlink(tmp); err != nil {
		return err
	}
	mode := fs.FileMode(orDefault(f.Mode, 0o600))
	// O_EXCL also rejects a symbolic link planted by an attacker.
	w, err := os.OpenFile(tmp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	return errors.Join(writeSynced(w, f.Data, mode), w.Close())
}

func writeSynced(w *os.File, data []byte, mode fs.FileMode) error {
	if err := w.Chmod(mode); err != nil { // override the umask
		return err
	}
	if _, err := w.Write(data); err != nil {
		return err
	}
	return w.Sync()
}
