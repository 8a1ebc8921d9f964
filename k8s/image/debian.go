package main

import (
	"archive/tar"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

const debianSuite = "bookworm"

// rootFS is a base that has been built for one architecture.
type rootFS struct {
	layer v1.Layer
	// executables is the set of file names in the directories of PATH.
	executables map[string]bool
}

// bootstrapArguments returns the arguments for mmdebstrap, which writes the root file system to standard
// output.
func bootstrapArguments(b baseImage, arch, mirror string) []string {
	return []string{
		"--quiet", "--variant=essential", "--format=tar", "--skip=output/dev", "--architectures=" + arch,
		"--include=" + strings.Join(b.packages, ","),
		"--dpkgopt=path-exclude=/usr/share/doc/*", "--dpkgopt=path-include=/usr/share/doc/*/copyright",
		"--dpkgopt=path-exclude=/usr/share/man/*", "--dpkgopt=path-exclude=/usr/share/info/*",
		"--dpkgopt=path-exclude=/usr/share/locale/*",
		// resolv.conf and hostname are copies of the build host's files. The other files hold IDs that must
		// differ between nodes.
		`--customize-hook=cd "$1/etc" && rm -f resolv.conf hostname machine-id hostid nvme/hostnqn nvme/hostid`,
		debianSuite, "-",
		"deb " + mirror + "/debian " + debianSuite + " main contrib",
		"deb " + mirror + "/debian " + debianSuite + "-updates main",
		"deb " + mirror + "/debian-security " + debianSuite + "-security main",
	}
}

// bootstrap builds a base unless it is in the cache.
func (b builder) bootstrap(ctx context.Context, from baseImage, arch string) (rootFS, error) {
	args := bootstrapArguments(from, arch, b.mirror)
	digest, hasExtra := "", b.extra.appliesTo(from, arch)
	if hasExtra {
		var err error
		if args, digest, err = b.extra.extend(args, arch); err != nil {
			return rootFS{}, err
		}
	}
	key := sha256.Sum256([]byte(strings.Join(args, "\n") + digest))
	file := filepath.Join(b.cacheDir, fmt.Sprintf("%s-%s-%x.tar.gz", from.name, arch, key[:6]))
	if _, err := os.Stat(file); err != nil {
		fmt.Fprintf(os.Stderr, "image: installing the Debian packages of base %s for %s\n", from.name, arch)
		if err := runBootstrap(ctx, args, file); err != nil {
			return rootFS{}, fmt.Errorf("cannot install base %s for %s: %w; this needs the package mmdebstrap, "+
				"and qemu-user-static with binfmt_misc for a foreign architecture", from.name, arch, err)
		}
	}
	layer, err := tarball.LayerFromFile(file, tarball.WithMediaType(types.OCILayer))
	if err != nil {
		return rootFS{}, fmt.Errorf("cannot read %s: %w", file, err)
	}
	names, err := listExecutables(layer)
	if err != nil {
		return rootFS{}, fmt.Errorf("cannot read %s: %w", file, err)
	}
	if hasExtra {
		status, err := readFromLayer(layer, "/var/lib/dpkg/status")
		if err = cmp.Or(err, b.extra.checkUtils(status)); err != nil {
			return rootFS{}, fmt.Errorf("base %s for %s: %w", from.name, arch, err)
		}
	}
	return rootFS{layer: layer, executables: names}, nil
}

func readFromLayer(layer v1.Layer, name string) ([]byte, error) {
	content, err := layer.Uncompressed()
	if err != nil {
		return nil, err
	}
	defer content.Close()
	for r := tar.NewReader(content); ; {
		h, err := r.Next()
		if err != nil {
			return nil, fmt.Errorf("cannot find %s: %w", name, err)
		}
		if path.Join("/", h.Name) == name {
			return io.ReadAll(r)
		}
	}
}

func runBootstrap(ctx context.Context, args []string, file string) error {
	return writeFile(file, func(w io.Writer) error {
		return writeGzip(w, func(w io.Writer) error {
			c := exec.CommandContext(ctx, "mmdebstrap", args...)
			c.Stdout, c.Stderr = w, os.Stderr
			// mmdebstrap unmounts its root file system on SIGINT.
			c.Cancel = func() error { return c.Process.Signal(os.Interrupt) }
			return c.Run()
		})
	})
}

func listExecutables(layer v1.Layer) (map[string]bool, error) {
	content, err := layer.Uncompressed()
	if err != nil {
		return nil, err
	}
	defer content.Close()
	names := map[string]bool{}
	for r := tar.NewReader(content); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return names, nil
		}
		if err != nil {
			return nil, err
		}
		if file := path.Join("/", h.Name); slices.Contains(filepath.SplitList(searchPath), path.Dir(file)) {
			names[path.Base(file)] = true
		}
	}
}
