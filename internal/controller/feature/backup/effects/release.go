package effects

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

const (
	// releaseDelay is how long after a transfer the released backups are checked, because it may have needed them.
	releaseDelay = 30 * time.Second
	maxMarkBytes = 64 << 10
)

// releaseBackups writes the marks of a deletion, and then lets it choose its objects.
func (s *Runner) releaseBackups(ctx context.Context, t *model.Transfer) {
	var c *backupmanifest.Catalog
	err := s.writeMarks(ctx, t)
	if err == nil {
		c, err = s.verifiedCatalog(ctx, t.Remote)
	}
	if ctx.Err() != nil || (err != nil && errors.Is(s.deferIfTemporary(ctx, t, err), errRetryLater)) {
		return
	}
	s.updateTransfer(ctx, t, func(tx *model.Tx, t *model.Transfer) error {
		if err != nil {
			backup.FinishDelete(tx, t, errorText(err))
		} else {
			backup.FinishRelease(tx, t, c)
		}
		return nil
	})
}

func (s *Runner) writeMarks(ctx context.Context, t *model.Transfer) error {
	store, err := s.openStore(s.cfg.Engine.World(), t.Remote)
	if err != nil {
		return err
	}
	for _, id := range t.Releases {
		name, _ := backupmanifest.ParseManifestKey(id + ".meta")
		// A mark must not outlive its backup, which another deletion may have removed.
		m, err := store.readManifest(ctx, name.ManifestKey(), maxManifestBytes)
		if err != nil {
			return err
		}
		if m == (storedManifest{}) {
			continue
		}
		keys := store.keys
		if m.Manifest != nil { // only the backup's own key is sure to remain
			keys = keys[max(slices.Index(keys.IDs(), m.KeyID), 0):]
		}
		mark, err := keys.Seal(name.ReleaseKey(), []byte(id))
		if err == nil {
			err = quickRetry().Do(ctx, func() error { return store.Put(ctx, name.ReleaseKey(), mark) })
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// verifiedCatalog returns a catalog in which only authentic marks count. Otherwise, the permission to write to the
// bucket of an encrypted remote would suffice to have its backups deleted.
func (s *Runner) verifiedCatalog(ctx context.Context, name string) (*backupmanifest.Catalog, error) {
	store, err := s.openStore(s.cfg.Engine.World(), name)
	if err != nil {
		return nil, err
	}
	c, err := s.readCatalog(ctx, name, store, "")
	if err != nil || len(store.keys) == 0 {
		return c, err
	}
	for i := range c.Backups {
		b := &c.Backups[i]
		if !b.Released || s.manifests.isMarkVerified(name, b) {
			continue
		}
		mark, err := store.read(ctx, b.ReleaseKey(), maxMarkBytes)
		if err != nil && !errors.Is(err, shipping.ErrNotFound) {
			return nil, err
		}
		if _, _, err := store.keys.Open(b.ReleaseKey(), mark); err != nil {
			b.Released = false
			continue
		}
		s.manifests.setMarkVerified(name, b)
	}
	return c, nil
}

func (m *manifestCache) isMarkVerified(remote string, b *backupmanifest.Backup) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.entries[remote+"/"+b.ManifestKey()].isMarkVerified
}

func (m *manifestCache) setMarkVerified(remote string, b *backupmanifest.Backup) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if entry, ok := m.entries[remote+"/"+b.ManifestKey()]; ok {
		entry.isMarkVerified = true
		m.entries[remote+"/"+b.ManifestKey()] = entry
	}
}

func hasReleased(w *model.World) bool {
	return slices.ContainsFunc(slices.Collect(w.Remotes.All), func(r *model.Remote) bool { return r.HasReleased })
}

func wakeReleased(c operation.Change) time.Duration {
	isConcerned := c.All || c.Schedules || len(c.Operations) > 0 // Schedules includes remotes
	return operation.WakeIf(isConcerned && hasReleased(c.New), releaseDelay)
}

// deleteReleased deletes the released backups whose last use has ended, or whose lock has expired.
func (s *Runner) deleteReleased(ctx context.Context, t operation.Tick) (again time.Duration, errs error) {
	_, isUnlocked := t.World.MasterKey()
	for r := range t.World.Remotes.All {
		if r.HasReleased {
			again = backup.ReleaseInterval
		}
		if !isUnlocked || !backup.IsReleaseDue(t.World, r, t.Now) {
			continue
		}
		listCtx, cancel := context.WithTimeout(ctx, catalogTimeout)
		c, err := s.verifiedCatalog(listCtx, r.Name)
		cancel()
		if err == nil {
			err = t.Commit("backup", func(tx *model.Tx) []string { backup.DeleteReleased(tx, r.Name, c); return nil })
		}
		if err != nil {
			errs = errors.Join(errs, fmt.Errorf("remote %s: %w", r.Name, err))
		}
	}
	return again, errs
}
