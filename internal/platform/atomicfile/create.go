package atomicfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// Create creates a file that only its owner can read and writes it by calling fill. The file appears only
// when it is complete, and an existing file is never replaced.
func Create(path string, fill func(io.Writer) error) error {
	if _, err := os.Lstat(path); err == nil {
		return alreadyExists(path)
	}
	// Write under a temporary name, so that a partial file cannot be mistaken for a complete one.
	part := path + ".part"
	f, err := os.OpenFile(part, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return apierror.New(v1.FailUnknownError, "Cannot write the file %s.", path).Because("%v", err).
			Fix("Make sure that the controller can write to the directory and that there is free space.").Wrap(err)
	}
	err = errors.Join(fill(f), f.Sync(), f.Close())
	if err == nil {
		// Unlike a rename, a link never replaces an existing file.
		err = os.Link(part, path)
	}
	if removeErr := os.Remove(part); err == nil {
		err = errors.Join(removeErr, SyncDir(filepath.Dir(path)))
	}
	if errors.Is(err, fs.ErrExist) {
		return alreadyExists(path)
	}
	if err != nil {
		return fmt.Errorf("cannot write %s: %w", path, err)
	}
	return nil
}

func alreadyExists(path string) error {
	return apierror.New(v1.FailInvalidRequest, "The file %s already exists.", path).
		Because("existing files are never overwritten").Fix("Specify a different name.")
}
