package backuprunner

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/backup"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/remote"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// maxManifestBytes limits the size of a backup manifest, and of all manifests that are being read.
const maxManifestBytes = 64 << 20

// maxParallelReads is the number of manifests that are read concurrently.
const maxParallelReads = 8

// manifestCache caches manifests that have been read. Manifests are immutable.
type manifestCache struct {
	mu      sync.Mutex
	entries map[string]cachedManifest
	// reading holds the bytes of the manifests that are being read.
	reading *semaphore.Weighted
}

type cachedManifest struct {
	modified time.Time
	bytes    int64
	manifest backupmanifest.Manifest
}

// Catalog lists the backups on a remote.
func (s *Runner) Catalog(ctx context.Context, name string) (*backupmanifest.Catalog, error) {
	w := s.cfg.Engine.World()
	if _, err := remote.Find(w, name, model.RemoteLinstor); err == nil {
		// A snapshot shipped to another cluster becomes a resource there, so there is nothing to list.
		return &backupmanifest.Catalog{Progress: s.Progress()}, nil
	}
	store, err := s.openStore(w, name)
	if err != nil {
		return nil, err
	}
	c, err := s.readCatalog(ctx, name, store, "")
	if err == nil {
		c.Progress = s.Progress()
	}
	return c, err
}

// readCatalog builds a catalog of the backups whose object keys start with prefix.
func (s *Runner) readCatalog(
	ctx context.Context, name string, store shipping.Store, prefix string,
) (*backupmanifest.Catalog, error) {
	objects, listedAt := map[string]int64{}, time.Now()
	var manifestObjects []shipping.Object
	err := store.List(ctx, prefix, func(o shipping.Object) bool {
		objects[o.Key] = o.Bytes
		if _, ok := backupmanifest.ParseManifestKey(o.Key); ok && o.Bytes > 0 && o.Bytes <= maxManifestBytes {
			manifestObjects = append(manifestObjects, o)
		}
		return true
	})
	if err != nil {
		return nil, err
	}
	s.manifests.evictDeleted(name, prefix, objects)
	manifests, missing := s.manifests.lookup(name, manifestObjects)
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(maxParallelReads)
	for _, o := range missing {
		g.Go(func() error {
			if err := s.manifests.reading.Acquire(gctx, o.Bytes); err != nil {
				return err
			}
			defer s.manifests.reading.Release(o.Bytes)
			m, exists, err := readManifest(gctx, store, o.Key, o.Bytes)
			if err != nil || !exists {
				return err
			}
			s.manifests.mu.Lock()
			defer s.manifests.mu.Unlock()
			s.manifests.entries[name+"/"+o.Key] = cachedManifest{o.Modified, o.Bytes, m}
			manifests[o.Key] = m
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	c := backupmanifest.New(objects, manifests)
	c.ListedAt = listedAt
	s.update(ctx, "record damaged backups", func(tx *model.Tx) error {
		backup.RecordListing(tx, name, prefix, &c)
		return nil
	})
	return &c, nil
}

// evictDeleted removes the manifests that a listing of the given prefix no longer contains.
func (m *manifestCache) evictDeleted(remote, prefix string, listed map[string]int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.entries, func(entry string, _ cachedManifest) bool {
		_, exists := listed[strings.TrimPrefix(entry, remote+"/")]
		return !exists && strings.HasPrefix(entry, remote+"/"+prefix)
	})
}

// lookup returns the cached manifests, and the objects whose manifests are not cached.
func (m *manifestCache) lookup(
	remote string, objects []shipping.Object,
) (cached map[string]backupmanifest.Manifest, missing []shipping.Object) {
	m.mu.Lock()
	defer m.mu.Unlock()
	cached = map[string]backupmanifest.Manifest{}
	for _, o := range objects {
		if d, ok := m.entries[remote+"/"+o.Key]; ok && d.modified.Equal(o.Modified) && d.bytes == o.Bytes {
			cached[o.Key] = d.manifest
		} else {
			missing = append(missing, o)
		}
	}
	return cached, missing
}

// readManifest reads the manifest of a backup. An object that does not parse as a manifest belongs to another
// application and is treated as missing.
func readManifest(
	ctx context.Context, store shipping.Store, key string, maxBytes int64,
) (m backupmanifest.Manifest, exists bool, err error) {
	err = quickRetry().Do(ctx, func() error {
		r, err := store.Open(ctx, key, 0)
		if err != nil {
			return err
		}
		data, err := io.ReadAll(io.LimitReader(r, maxBytes))
		_ = r.Close() // read-only
		if err != nil {
			return fmt.Errorf("cannot read object %s: %w", key, err)
		}
		m, err = backupmanifest.Parse(data)
		exists = err == nil
		return nil
	})
	if errors.Is(err, shipping.ErrNotFound) {
		return m, false, nil
	}
	return m, exists, err
}
