package mounts

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
)

// LinkDir holds the links RESOURCE/VOLUME_NUMBER to the top devices of this host's volumes.
const LinkDir = "/dev/holdfast"

// Links is a directory with links to devices. It does not use udev, which containers lack, and which does not know
// the volume behind a loop device. The links stay when the satellite stops, as the devices do.
type Links string

// Set replaces the links of a resource. devices holds the paths by volume number. It returns their directory.
func (l Links) Set(resource string, devices map[int]string) (dir string, errs error) {
	dir = filepath.Join(string(l), resource)
	if filepath.Dir(dir) != string(l) {
		return "", fmt.Errorf("%q is not a file name", resource)
	}
	existing, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	missing := map[string]string{}
	for number, device := range devices {
		missing[filepath.Join(dir, strconv.Itoa(number))] = device
	}
	for _, f := range existing {
		path := filepath.Join(dir, f.Name())
		switch target, err := os.Readlink(path); {
		case err != nil: // not a link, so not ours
		case target == missing[path]:
			delete(missing, path)
		default:
			errs = errors.Join(errs, os.Remove(path))
		}
	}
	for path, device := range missing {
		errs = errors.Join(errs, os.MkdirAll(dir, 0o755), os.Symlink(device, path))
	}
	if len(devices) == 0 {
		_ = os.Remove(dir) // fails if it is missing or has foreign files
	}
	return dir, errs
}
