package backuprunner

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/backup"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/remote"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// maxMeta bounds the description of one backup.
const maxMeta = 64 << 20

// readers is how many descriptions are read at a time.
const readers = 8

// metas keeps descriptions that were read: they never change.
type metas struct {
	mu    sync.Mutex
	known map[string]described
}

type described struct {
	changed time.Time
	bytes   int64
	meta    backupmanifest.Manifest
}

// Catalogue reads what backups there are at a remote.
func (s *Shipper) Catalogue(ctx context.Context, name string) (*backupmanifest.Catalog, error) {
	w := s.cfg.Engine.World()
	if _, err := remote.Find(w, name, model.RemoteLinstor); err == nil {
		// What was sent to another cluster is a resource there.
		return &backupmanifest.Catalog{Progress: s.Progress()}, nil
	}
	store, err := s.open(w, name)
	if err != nil {
		return nil, err
	}
	c, err := s.read(ctx, name, store, "")
	if err == nil {
		c.Progress = s.Progress()
	}
	return c, err
}

// read reads the backups whose objects begin with a prefix.
func (s *Shipper) read(ctx context.Context, name string, store shipping.Store, prefix string) (*backupmanifest.Catalog, error) {
	objects, listed := map[string]int64{}, time.Now()
	var metas []shipping.Object
	err := store.List(ctx, prefix, func(o shipping.Object) bool {
		objects[o.Key] = o.Bytes
		if _, is := backupmanifest.ParseManifestKey(o.Key); is {
			metas = append(metas, o)
		}
		return true
	})
	if err != nil {
		return nil, err
	}
	read, missing := s.metas.recall(name, metas)
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(readers)
	for _, o := range missing {
		g.Go(func() error {
			m, there, err := describedAt(gctx, store, o.Key)
			if err != nil || !there {
				return err
			}
			s.metas.mu.Lock()
			defer s.metas.mu.Unlock()
			s.metas.known[name+"/"+o.Key], read[o.Key] = described{o.Modified, o.Bytes, m}, m
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	c := backupmanifest.New(objects, read)
	c.Listed = listed
	s.change(ctx, "note damage", func(tx *model.Tx) error { backup.NoteListing(tx, name, prefix, &c); return nil })
	return &c, nil
}

// recall gives those descriptions that have been read already, and the objects of the others.
func (m *metas) recall(remote string, objects []shipping.Object) (read map[string]backupmanifest.Manifest, missing []shipping.Object) {
	m.mu.Lock()
	defer m.mu.Unlock()
	read = map[string]backupmanifest.Manifest{}
	for _, o := range objects {
		if d, ok := m.known[remote+"/"+o.Key]; ok && d.changed.Equal(o.Modified) && d.bytes == o.Bytes {
			read[o.Key] = d.meta
		} else {
			missing = append(missing, o)
		}
	}
	return read, missing
}

// describedAt reads the description of a backup. One that is no description counts as missing:
// it is somebody else's object.
func describedAt(ctx context.Context, store shipping.Store, key string) (m backupmanifest.Manifest, there bool, err error) {
	err = quick().Do(ctx, func() error {
		r, err := store.Open(ctx, key, 0)
		if err != nil {
			return err
		}
		data, err := io.ReadAll(io.LimitReader(r, maxMeta))
		_ = r.Close() // it was only read
		if err != nil {
			return fmt.Errorf("read object %s: %w", key, err)
		}
		m, err = backupmanifest.Parse(data)
		there = err == nil
		return nil
	})
	if errors.Is(err, shipping.ErrNotFound) {
		return m, false, nil
	}
	return m, there, err
}
