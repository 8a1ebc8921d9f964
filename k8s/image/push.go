package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"strings"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/remote"
)

// push uploads archives with all their architectures, using the credentials of 'docker login' or 'podman login'.
func push(ctx context.Context, registry string, archives []string) error {
	// Without a host, the library would push to Docker Hub.
	if host, _, _ := strings.Cut(registry, "/"); !strings.ContainsAny(host, ".:") || strings.Contains(registry, "://") {
		return fmt.Errorf("registry %q does not start with a host name; write it like registry.example/storage",
			registry)
	}
	if len(archives) == 0 {
		return errors.New("no archive specified; 'make images' writes them to dist/images")
	}
	for _, archive := range archives {
		if err := pushArchive(ctx, strings.TrimSuffix(registry, "/"), archive); err != nil {
			return fmt.Errorf("cannot push %s: %w", archive, err)
		}
	}
	return nil
}

func pushArchive(ctx context.Context, registry, archive string) error {
	dir, err := os.MkdirTemp("", "holdfast-image-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := unpackArchive(archive, dir); err != nil {
		return err
	}
	root, err := layout.ImageIndexFromPath(dir)
	if err != nil {
		return err
	}
	list, err := root.IndexManifest()
	if err != nil {
		return err
	}
	for _, entry := range list.Manifests {
		tag, err := name.NewTag(registry + "/" + path.Base(entry.Annotations[nameAnnotation]))
		if err != nil {
			return err
		}
		index, err := root.ImageIndex(entry.Digest)
		if err != nil {
			return err
		}
		if err := remote.WriteIndex(tag, index, remote.WithContext(ctx),
			remote.WithAuthFromKeychain(authn.DefaultKeychain)); err != nil {
			return err
		}
		fmt.Println(tag)
	}
	return nil
}
