package file

import (
	"path"
	"strings"
	"unicode"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

const (
	imageSuffix   = ".img"
	sidecarSuffix = ".img.holdfast"
	partialSuffix = ".img.partial"
	// maxNameBytes keeps the sidecar's name within the 255-byte limit for file names, with room for the
	// temporary names used while a file is written.
	maxNameBytes = 200
)

func imagePath(dir, name string) string   { return path.Join(dir, name+imageSuffix) }
func sidecarPath(dir, name string) string { return path.Join(dir, "."+name+sidecarSuffix) }
func partialPath(dir, name string) string { return path.Join(dir, "."+name+partialSuffix) }

// volumeOfImage returns the volume name for the file name of an image.
func volumeOfImage(file string) (string, bool) {
	name, found := strings.CutSuffix(file, imageSuffix)
	return name, found && name != "" && name[0] != '.'
}

// volumeOfSidecar returns the volume name for the file name of a sidecar.
func volumeOfSidecar(file string) (string, bool) {
	name, dotted := strings.CutPrefix(file, ".")
	name, found := strings.CutSuffix(name, sidecarSuffix)
	return name, dotted && found && name != ""
}

// dirOf validates the pool's directory and returns its cleaned path.
func dirOf(p provider.Pool) (string, error) {
	if p.Backing == "" {
		return "", noBackingError(p)
	}
	if !path.IsAbs(p.Backing) || strings.ContainsFunc(p.Backing, unicode.IsControl) {
		return "", invalidBackingError(p)
	}
	if toolopt.IsInSystemDirectory(p.Backing) {
		return "", systemDirectoryError(p)
	}
	return path.Clean(p.Backing), nil
}

func isValidName(name string) bool {
	if name == "" || len(name) > maxNameBytes {
		return false
	}
	return name[0] != '.' && name[0] != '-' &&
		!strings.ContainsFunc(name, func(r rune) bool { return r == '/' || unicode.IsControl(r) })
}
