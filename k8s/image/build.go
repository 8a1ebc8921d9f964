package main

import (
	"archive/tar"
	"bytes"
	"context"
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

const searchPath = "/usr/sbin:/usr/bin:/sbin:/bin"

// builder holds the settings of the build command.
type builder struct {
	binDir, outDir, tag, cacheDir, mirror string
	extra                                 extraSource
}

// file is an entry of a layer: a symbolic link, or a regular file.
type file struct {
	data []byte
	mode int64
	link string
}

// build writes an archive for each image named in only, or for all images if only is empty.
func (b builder) build(ctx context.Context, architectures, only []string) error {
	if err := b.extra.check(); err != nil {
		return err
	}
	all, err := selectDefinitions(only)
	if err != nil {
		return err
	}
	roots := map[string]rootFS{}
	for _, d := range all {
		var images []v1.Image
		for _, arch := range architectures {
			files, err := d.addedFiles(filepath.Join(b.binDir, arch), arch)
			if err != nil {
				return fmt.Errorf("%s: %w", d.name, err)
			}
			key := d.base.name + "/" + arch
			if _, ok := roots[key]; !ok {
				if roots[key], err = b.bootstrap(ctx, d.base, arch); err != nil {
					return err
				}
			}
			image, err := d.assemble(roots[key], files, arch)
			if err != nil {
				return fmt.Errorf("%s for %s: %w", d.name, arch, err)
			}
			images = append(images, image)
		}
		archive := filepath.Join(b.outDir, d.name+".tar")
		if err := writeArchive(archive, d.name+":"+b.tag, images); err != nil {
			return fmt.Errorf("cannot write %s: %w", archive, err)
		}
		fmt.Println(archive)
	}
	return nil
}

func selectDefinitions(only []string) ([]imageDefinition, error) {
	if len(only) == 0 {
		return imageDefinitions(), nil
	}
	known := map[string]imageDefinition{}
	for _, d := range imageDefinitions() {
		known[d.name] = d
	}
	var out []imageDefinition
	for _, name := range only {
		d, ok := known[name]
		if !ok {
			return nil, fmt.Errorf("unknown image %q; use %s",
				name, strings.Join(slices.Sorted(maps.Keys(known)), ", "))
		}
		out = append(out, d)
	}
	return out, nil
}

// addedFiles returns the files that an image adds to its base, by path.
func (d imageDefinition) addedFiles(bin, arch string) (map[string]file, error) {
	machine, ok := map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64}[arch]
	if !ok {
		return nil, fmt.Errorf("architecture %q is not supported; use amd64 or arm64", arch)
	}
	files := map[string]file{}
	for _, name := range d.binaries {
		data, err := os.ReadFile(filepath.Join(bin, name))
		if err != nil {
			return nil, fmt.Errorf("%w; 'make images' builds the binaries", err)
		}
		if f, err := elf.NewFile(bytes.NewReader(data)); err != nil || f.Machine != machine {
			return nil, fmt.Errorf("%s is not a binary for %s", filepath.Join(bin, name), arch)
		}
		files["usr/bin/"+name] = file{data: data, mode: 0o755}
	}
	for path, target := range d.links {
		files[path] = file{link: target, mode: 0o777}
	}
	for path, text := range d.files {
		files[path] = file{data: []byte(text), mode: 0o644}
	}
	return files, nil
}

func (d imageDefinition) assemble(root rootFS, files map[string]file, arch string) (v1.Image, error) {
	missing := slices.DeleteFunc(slices.Clone(d.tools), func(tool string) bool { return root.executables[tool] })
	if len(missing) > 0 {
		return nil, fmt.Errorf("base %s is missing %s; add the packages to it",
			d.base.name, strings.Join(missing, ", "))
	}
	top, err := layerOf(files)
	if err != nil {
		return nil, err
	}
	return imageOf(arch, "/usr/bin/"+d.binaries[0], d.env, root.layer, top)
}

func imageOf(arch, entry string, env []string, layers ...v1.Layer) (v1.Image, error) {
	image := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	image, err := mutate.ConfigFile(image, &v1.ConfigFile{
		OS:           "linux",
		Architecture: arch,
		RootFS:       v1.RootFS{Type: "layers"},
		Config:       v1.Config{Entrypoint: []string{entry}, Env: append([]string{"PATH=" + searchPath}, env...)},
	})
	if err != nil {
		return nil, fmt.Errorf("cannot configure the image: %w", err)
	}
	return mutate.AppendLayers(image, layers...)
}

// layerOf packs files sorted by path and without timestamps, so that builds are reproducible.
func layerOf(files map[string]file) (v1.Layer, error) {
	var packed bytes.Buffer
	err := writeGzip(&packed, func(w io.Writer) error {
		t := tar.NewWriter(w)
		for _, path := range slices.Sorted(maps.Keys(files)) {
			if err := addFile(t, path, files[path]); err != nil {
				return err
			}
		}
		return t.Close()
	})
	if err != nil {
		return nil, fmt.Errorf("cannot pack a layer: %w", err)
	}
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(packed.Bytes())), nil }
	return tarball.LayerFromOpener(open, tarball.WithMediaType(types.OCILayer))
}

// wrapBinary builds an image from the binary at the first path and the files at the other paths, on top of
// the tar file base, which may be empty. The archive is named after the image.
func wrapBinary(name, out, base string, paths []string) error {
	if name == "" || len(paths) == 0 {
		return errors.New("usage: image wrap -name NAME:TAG -out DIR [-base TAR] BINARY [FILE...]")
	}
	entry := "/usr/bin/" + filepath.Base(paths[0])
	files := map[string]file{}
	for i, target := range append([]string{entry}, paths[1:]...) {
		data, err := os.ReadFile(paths[i])
		if err != nil {
			return err
		}
		files[strings.TrimPrefix(target, "/")] = file{data: data, mode: 0o755}
	}
	layer, err := layerOf(files)
	if err != nil {
		return err
	}
	layers := []v1.Layer{layer}
	if base != "" {
		below, err := tarball.LayerFromFile(base, tarball.WithMediaType(types.OCILayer))
		if err != nil {
			return fmt.Errorf("cannot read -base: %w", err)
		}
		layers = []v1.Layer{below, layer}
	}
	image, err := imageOf(runtime.GOARCH, entry, nil, layers...)
	if err != nil {
		return err
	}
	repository, _, _ := strings.Cut(filepath.Base(name), ":")
	return writeArchive(filepath.Join(out, repository+".tar"), name, []v1.Image{image})
}
