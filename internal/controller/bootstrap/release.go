package bootstrap

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strings"
	"sync"

	"github.com/holdfast-storage/holdfast/internal/shared/hostcheck"
)

const checksumFile = "SHA256SUMS"

// release reads the files of one release. It is safe for concurrent use.
type release struct {
	dir     fs.FS
	version string

	mu sync.Mutex
	// binaries caches the satellite binary by machine.
	binaries map[string][]byte
}

// architectureOf translates the output of 'uname -m' into the name that Go and Debian use.
func architectureOf(machine string) (string, error) {
	if arch, ok := map[string]string{"x86_64": "amd64", "aarch64": "arm64"}[machine]; ok {
		return arch, nil
	}
	return "", fmt.Errorf("there is no release for the architecture %q; use an x86_64 or aarch64 host", machine)
}

// packageFile returns the contents of a package for a host, and the extension of its file name.
func (r *release) packageFile(name string, h *host) (content []byte, extension string, err error) {
	arch, err := architectureOf(h.machine)
	if err != nil {
		return nil, "", err
	}
	// Packages write the pre-release 1.0.0-rc1 as 1.0.0~rc1, and download sites replace the tilde again.
	version := strings.Replace(r.version, "-", "?", 1)
	pattern := fmt.Sprintf("%s-%s-1.%s.rpm", name, version, h.machine)
	if h.report.Family == hostcheck.Debian {
		pattern = fmt.Sprintf("%s_%s_%s.deb", name, version, arch)
	}
	content, err = r.read(pattern)
	return content, path.Ext(pattern), err
}

// satelliteBinary extracts the satellite from the archive for a machine.
func (r *release) satelliteBinary(machine string) ([]byte, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if binary, ok := r.binaries[machine]; ok {
		return binary, nil
	}
	arch, err := architectureOf(machine)
	if err != nil {
		return nil, err
	}
	name := fmt.Sprintf("holdfast-%s-linux-%s.tar.gz", r.version, arch)
	archive, err := r.read(name)
	if err != nil {
		return nil, err
	}
	binary, err := extract(archive, "holdfast-"+r.version+"/bin/holdfast-satellite")
	if err != nil {
		return nil, fmt.Errorf("cannot extract the satellite from %s: %w; download the file again", name, err)
	}
	r.binaries[machine] = binary
	return binary, nil
}

func extract(archive []byte, name string) ([]byte, error) {
	unzipped, err := gzip.NewReader(bytes.NewReader(archive))
	if err != nil {
		return nil, err
	}
	files := tar.NewReader(unzipped)
	for {
		header, err := files.Next()
		if err != nil {
			return nil, err
		}
		if header.Name == name {
			return io.ReadAll(files)
		}
	}
}

// read returns the file that matches pattern. If the release has a SHA256SUMS file, it must list the file's
// checksum.
func (r *release) read(pattern string) ([]byte, error) {
	names, err := fs.Glob(r.dir, pattern)
	if err != nil || len(names) == 0 {
		return nil, fmt.Errorf("the release file %s is missing; download it, or name its directory with --release",
			strings.ReplaceAll(pattern, "?", "~"))
	}
	content, err := fs.ReadFile(r.dir, names[0])
	if err != nil {
		return nil, fmt.Errorf("cannot read the release: %w", err)
	}
	sums, err := fs.ReadFile(r.dir, checksumFile)
	if errors.Is(err, fs.ErrNotExist) {
		return content, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the release: %w", err)
	}
	if !bytes.Contains(sums, fmt.Appendf(nil, "%x ", sha256.Sum256(content))) {
		return nil, fmt.Errorf("the release file %s does not match SHA256SUMS; download both files again", names[0])
	}
	return content, nil
}
