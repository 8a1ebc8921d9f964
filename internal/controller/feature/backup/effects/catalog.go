package effects

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/remote"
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
	manifest storedManifest
	// remote has the settings with which the manifest was read.
	remote *model.Remote
	// isMarkVerified is set once the backup's release mark has proved authentic.
	isMarkVerified bool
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
	ctx context.Context, name string, store bucket, prefix string,
) (*backupmanifest.Catalog, error) {
	objects, listedAt := map[string]int64{}, time.Now()
	var manifestObjects []shipping.Object
	err := shipping.RequestRetry().Do(ctx, func() error {
		objects, manifestObjects = map[string]int64{}, nil
		return store.List(ctx, prefix, func(o shipping.Object) bool {
			objects[o.Key] = o.Bytes
			if _, ok := backupmanifest.ParseManifestKey(o.Key); ok && o.Bytes <= maxManifestBytes {
				manifestObjects = append(manifestObjects, o)
			}
			return true
		})
	})
	if err != nil {
		return nil, err
	}
	s.manifests.evictDeleted(name, prefix, objects)
	manifests, err := s.readManifests(ctx, name, store, manifestObjects)
	if err != nil {
		return nil, err
	}
	c := newCatalog(objects, manifests)
	c.ListedAt = listedAt
	s.update(ctx, "record damaged backups", func(tx *model.Tx) error {
		backup.RecordListing(tx, name, prefix, &c)
		backup.RecordReleased(tx, name, prefix, &c)
		return nil
	})
	return &c, nil
}

// readManifests returns the content of manifests by key. A failure of single objects, such as an archived manifest,
// makes only their backups unreadable, and is not cached. An outage of the remote is an error.
func (s *Runner) readManifests(
	ctx context.Context, name string, store bucket, objects []shipping.Object,
) (map[string]storedManifest, error) {
	manifests, missing := s.manifests.lookup(name, store.remote, objects)
	transientFailures := 0
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(maxParallelReads)
	for _, o := range missing {
		g.Go(func() error {
			if err := s.manifests.reading.Acquire(gctx, o.Bytes); err != nil {
				return err
			}
			defer s.manifests.reading.Release(o.Bytes)
			m, err := store.readManifest(gctx, o.Key, o.Bytes)
			s.manifests.mu.Lock()
			defer s.manifests.mu.Unlock()
			if err != nil && !errors.Is(err, shipping.ErrPermanent) {
				transientFailures++
				if gctx.Err() != nil || transientFailures >= min(len(objects), maxParallelReads) {
					return err
				}
			}
			switch {
			case err != nil:
				manifests[o.Key] = storedManifest{problem: errorText(err), isUnfetched: true}
			case m != storedManifest{}:
				s.manifests.entries[name+"/"+o.Key] = cachedManifest{o.Modified, o.Bytes, m, store.remote, false}
				manifests[o.Key] = m
			}
			return nil
		})
	}
	return manifests, g.Wait()
}

func newCatalog(objects map[string]int64, stored map[string]storedManifest) backupmanifest.Catalog {
	manifests, unreadable := map[string]backupmanifest.Manifest{}, map[string]string{}
	for key, m := range stored {
		if m.Manifest != nil {
			manifests[key] = *m.Manifest
		} else {
			unreadable[backupmanifest.IDOf(key)] = m.problem
		}
	}
	c := backupmanifest.New(objects, manifests)
	c.Unreadable = unreadable
	for _, key := range slices.Sorted(maps.Keys(stored)) {
		if stored[key].needsKey {
			c.Encrypted = append(c.Encrypted, backupmanifest.IDOf(key))
		} else if stored[key].isUnfetched {
			c.Unfetched = append(c.Unfetched, backupmanifest.IDOf(key))
		}
	}
	return c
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
	name string, rem *model.Remote, objects []shipping.Object,
) (cached map[string]storedManifest, missing []shipping.Object) {
	m.mu.Lock()
	defer m.mu.Unlock()
	cached = map[string]storedManifest{}
	for _, o := range objects {
		d, ok := m.entries[name+"/"+o.Key]
		isUnchanged := ok && d.modified.Equal(o.Modified) && d.bytes == o.Bytes
		if isUnchanged && remote.IsSameView(d.remote, rem) {
			cached[o.Key] = d.manifest
		} else {
			missing = append(missing, o)
		}
	}
	return cached, missing
}
