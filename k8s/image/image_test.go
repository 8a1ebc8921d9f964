package main

import (
	"bytes"
	"io"
	"log"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/validate"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// sampleArchive writes an archive with one image per architecture. Each image has a tool named after its
// architecture.
func sampleArchive(t *testing.T) string {
	t.Helper()
	var images []v1.Image
	for _, arch := range []string{"amd64", "arm64"} {
		layer, err := layerOf(map[string]file{
			"usr/sbin/" + arch: {data: []byte(arch), mode: 0o755},
			"bin":              {link: "usr/bin"},
		})
		check(t, err)
		image, err := imageOf(arch, "/usr/sbin/"+arch, nil, layer)
		check(t, err)
		images = append(images, image)
	}
	archive := filepath.Join(t.TempDir(), "app.tar")
	check(t, writeArchive(archive, "app:1", images))
	return archive
}

func TestArchiveIsReproducible(t *testing.T) {
	first, err := os.ReadFile(sampleArchive(t))
	check(t, err)
	second, err := os.ReadFile(sampleArchive(t))
	check(t, err)
	if !bytes.Equal(first, second) {
		t.Error("two archives of the same content differ")
	}
}

func TestPush(t *testing.T) {
	server := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	defer server.Close()
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	to := server.Listener.Addr().String() + "/storage"
	check(t, push(t.Context(), to, []string{sampleArchive(t)}))
	tag, err := name.NewTag(to + "/app:1")
	check(t, err)
	for _, arch := range []string{"amd64", "arm64"} {
		image, err := remote.Image(tag, remote.WithPlatform(v1.Platform{OS: "linux", Architecture: arch}))
		check(t, err)
		check(t, validate.Image(image))
		layers, err := image.Layers()
		check(t, err)
		if tools, err := listExecutables(layers[0]); err != nil || len(tools) != 1 || !tools[arch] {
			t.Errorf("the image for %s has %v, %v", arch, tools, err)
		}
	}
}

func TestBadInput(t *testing.T) {
	bin := t.TempDir()
	self, err := os.Executable()
	check(t, err)
	check(t, os.Symlink(self, filepath.Join(bin, "app")))
	d := imageDefinition{
		name:     "app",
		base:     baseImage{name: "small"},
		binaries: []string{"app"},
		tools:    []string{"lvs", "lvextend"},
	}
	foreign := map[string]string{"amd64": "arm64", "arm64": "amd64"}[runtime.GOARCH]
	_, wrongBinary := d.addedFiles(bin, foreign)
	_, wrongArchitecture := d.addedFiles(bin, "x86")
	_, missingTool := d.assemble(rootFS{executables: map[string]bool{"lvs": true}}, nil, "amd64")
	_, unknownImage := selectDefinitions([]string{"satellite"})
	for want, err := range map[string]error{
		"is not a binary for " + foreign:  wrongBinary,
		"use amd64 or arm64":              wrongArchitecture,
		"base small is missing lvextend;": missingTool,
		"use holdfast-affinity":           unknownImage,
		"does not start with a host":      push(t.Context(), "storage", []string{"app.tar"}),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
