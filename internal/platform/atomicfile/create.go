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

// Create makes a new file that only its owner can read, and fills it. It is complete or not there,
// and replaces nothing.
func Create(path string, fill func(io.Writer) error) error {
	if _, err := os.Lstat(path); err == nil {
		return taken(path)
	}
	// Nobody takes half a copy for one: it gets its name once it is complete.
	part := path + ".part"
	f, err := os.OpenFile(part, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return apierror.New(v1.FailUnknownError, "The file %s cannot be written.", path).Because("%v", err).
			Fix("Let the controller write to this folder, and free space there.").Wrap(err)
	}
	err = errors.Join(fill(f), f.Sync(), f.Close())
	if err == nil {
		// Unlike renaming, a link replaces nothing.
		err = os.Link(part, path)
	}
	if removed := os.Remove(part); err == nil {
		err = errors.Join(removed, SyncDir(filepath.Dir(path)))
	}
	if errors.Is(err, fs.ErrExist) {
		return taken(path)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

func taken(path string) error {
	return apierror.New(v1.FailInvalidRequest, "The file %s is there already.", path).Because("nothing is overwritten").Fix("Give another name.")
}
