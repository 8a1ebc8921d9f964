package sqlite

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// preparePath creates the database's directory and rejects a path that cannot be a database.
func preparePath(path string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return inaccessibleError(path, err)
	}
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return inaccessibleError(path, err)
	case !info.Mode().IsRegular():
		return inaccessibleError(path, fmt.Errorf("it is not a regular file but %s", info.Mode().Type()))
	}
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return inaccessibleError(path, err)
	}
	if err := errors.Join(f.Chmod(0o600), f.Close()); err != nil {
		return inaccessibleError(path, err)
	}
	return nil
}

// inaccessibleError returns the error for a database that cannot be opened, with a correction that fits the
// cause.
func inaccessibleError(path string, err error) error {
	apiErr := apierror.New(v1.FailSQL, "The database %s cannot be opened.", path).Because("%v", err).Wrap(err)
	switch {
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT), errors.Is(err, store.ErrFull):
		return apiErr.Fix("Free some space on the file system of %s, then start again; no data was lost.",
			filepath.Dir(path))
	case errors.Is(err, fs.ErrPermission):
		return apiErr.Fix("Give the controller's user read and write access to %s and its directory.", path)
	case errors.Is(err, syscall.EROFS):
		return apiErr.Fix("Mount the file system of %s read-write.", filepath.Dir(path))
	}
	return apiErr.Fix("Specify a file in a directory that the controller can write to. " +
		"The directory is created if it does not exist.")
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func fileSize(path string) int64 {
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return info.Size()
}
