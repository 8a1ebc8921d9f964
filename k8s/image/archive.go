package main

import (
	"archive/tar"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// nameAnnotation holds the name and tag under which an archive is imported.
const nameAnnotation = "io.containerd.image.name"

// writeArchive writes an OCI image layout with one index, which has an image for each architecture.
func writeArchive(to, name string, images []v1.Image) error {
	var index v1.ImageIndex = empty.Index
	for _, image := range images {
		config, err := image.ConfigFile()
		if err != nil {
			return err
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{
			Add:        image,
			Descriptor: v1.Descriptor{Platform: config.Platform()},
		})
	}
	dir, err := os.MkdirTemp("", "holdfast-image-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	root, err := layout.Write(dir, empty.Index)
	if err != nil {
		return err
	}
	full := name
	if !strings.Contains(name, "/") {
		full = "docker.io/library/" + name // how container engines expand a short name
	}
	err = root.AppendIndex(index, layout.WithAnnotations(map[string]string{
		nameAnnotation: full, "org.opencontainers.image.ref.name": name[strings.LastIndex(name, ":")+1:]}))
	if err != nil {
		return err
	}
	if err := writeDockerManifest(root, name, images[0]); err != nil {
		return err
	}
	return writeFile(to, func(w io.Writer) error { return packDirectory(w, os.DirFS(dir)) })
}

// writeDockerManifest adds the file that older versions of 'docker load' read. It can describe only one
// architecture.
func writeDockerManifest(root layout.Path, name string, image v1.Image) error {
	m, err := image.Manifest()
	if err != nil {
		return err
	}
	entry := tarball.Descriptor{Config: "blobs/sha256/" + m.Config.Digest.Hex, RepoTags: []string{name}}
	for _, layer := range m.Layers {
		entry.Layers = append(entry.Layers, "blobs/sha256/"+layer.Digest.Hex)
	}
	data, err := json.Marshal(tarball.Manifest{entry})
	if err != nil {
		return err
	}
	return root.WriteFile("manifest.json", data, 0o644)
}

func packDirectory(w io.Writer, dir fs.FS) error {
	t := tar.NewWriter(w)
	err := fs.WalkDir(dir, ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := fs.ReadFile(dir, path)
		if err != nil {
			return err
		}
		return addFile(t, path, file{data: data, mode: 0o644})
	})
	return errors.Join(err, t.Close())
}

func addFile(t *tar.Writer, path string, f file) error {
	h := &tar.Header{Typeflag: tar.TypeReg, Name: path, Size: int64(len(f.data)), Mode: f.mode}
	if f.link != "" {
		h.Typeflag, h.Linkname = tar.TypeSymlink, f.link
	}
	if err := t.WriteHeader(h); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	_, err := t.Write(f.data)
	return err
}

// unpackArchive extracts the regular files of an archive into a directory.
func unpackArchive(archive, dir string) error {
	in, err := os.Open(archive)
	if err != nil {
		return err
	}
	defer in.Close()
	for r := tar.NewReader(in); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if h.Typeflag != tar.TypeReg || !filepath.IsLocal(h.Name) {
			continue
		}
		err = writeFile(filepath.Join(dir, h.Name), func(w io.Writer) error { _, err := io.Copy(w, r); return err })
		if err != nil {
			return err
		}
	}
}

// writeFile writes a file atomically, by renaming a temporary file once it is complete.
func writeFile(path string, write func(io.Writer) error) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(path), ".partial-")
	if err != nil {
		return err
	}
	if err := errors.Join(write(f), f.Chmod(0o644), f.Close()); err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return os.Rename(f.Name(), path)
}

// writeGzip calls write with a writer that compresses into w.
func writeGzip(w io.Writer, write func(io.Writer) error) error {
	z, err := gzip.NewWriterLevel(w, gzip.BestSpeed)
	if err != nil {
		return err
	}
	return errors.Join(write(z), z.Close())
}
