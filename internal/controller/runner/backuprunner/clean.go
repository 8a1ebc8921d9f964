package backuprunner

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/backup"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// silence is after how long a node that is not heard of has given up its work by itself.
const silence = 6 * time.Minute

// released tells whether the node of a transfer that has failed does not work on it any more.
func (s *Shipper) released(w *model.World, t *model.Transfer) bool {
	if _, known := w.Nodes.Get(t.Node); !known {
		return true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	n := s.nodes[t.Node]
	if n == nil {
		// This controller has not asked it yet.
		n = &node{holds: []string{t.ID}, at: time.Now()}
		s.nodes[t.Node] = n
	}
	return !n.asking && !slices.Contains(n.holds, t.ID) || time.Since(n.at) > silence
}

// quick is how often one look tries; the next look goes on.
func quick() shipping.RetryPolicy {
	return shipping.RetryPolicy{MaxAttempts: 2, InitialDelay: time.Second, MaxDelay: time.Second}
}

// clean removes what a transfer that has failed has left at its remote.
func (s *Shipper) clean(ctx context.Context, t *model.Transfer) {
	if t.Kind == model.TransferBackup && len(t.Objects) > 0 && !s.wipe(ctx, t) || t.To != nil && !s.takeBack(ctx, t) {
		return
	}
	s.with(ctx, t, func(tx *model.Tx, t *model.Transfer) error { backup.Cleaned(tx, t); return nil })
}

// wipe removes the objects of a backup that is not complete; false goes on at the next look.
func (s *Shipper) wipe(ctx context.Context, t *model.Transfer) bool {
	w := s.cfg.Engine.World()
	store, err := s.open(w, t.Remote)
	if err == nil && backup.OwnsName(t) && !t.Aborted {
		var complete bool
		if complete, err = s.keepComplete(ctx, store, t); complete {
			return false
		}
	}
	for _, key := range t.Objects {
		if err == nil {
			err = shipping.AbortUploads(ctx, store, quick(), key)
		}
		if err == nil {
			err = quick().Do(ctx, func() error { return store.Delete(ctx, key) })
		}
	}
	if err == nil {
		return true
	}
	if ctx.Err() != nil || errors.Is(s.later(w, t, err), errNotYet) {
		return false
	}
	s.cfg.Log.Warn("objects of a backup that has failed may be left at its remote", "res", t.Definition, "remote", t.Remote, "objects", t.Objects, "err", err)
	return true
}

// keepComplete reads back the manifest of a failed backup, because its upload may have been applied
// without a response. A backup that has its manifest is complete and is recorded as successful.
func (s *Shipper) keepComplete(ctx context.Context, store shipping.Store, t *model.Transfer) (bool, error) {
	m, exists, err := describedAt(ctx, store, t.Backup+".meta")
	if err != nil || !exists || m.SnapshotUUID != t.SnapshotUUID {
		return false, err
	}
	if err := quick().Do(ctx, func() error { return store.Delete(ctx, backup.Claim(t)) }); err != nil {
		s.cfg.Log.Warn("the claim of a complete backup was not deleted", "object", backup.Claim(t), "err", err)
	}
	s.with(ctx, t, func(tx *model.Tx, t *model.Transfer) error { backup.Stored(tx, t, m.Bytes()); return nil })
	return true, nil
}

// remove deletes backups; their descriptions go first, so that none is left without its data.
func (s *Shipper) remove(ctx context.Context, t *model.Transfer) {
	w := s.cfg.Engine.World()
	store, err := s.open(w, t.Remote)
	for _, key := range t.Objects {
		if err == nil {
			err = shipping.RetryPolicy{MaxAttempts: 5, InitialDelay: time.Second, MaxDelay: 8 * time.Second}.Do(ctx, func() error { return store.Delete(ctx, key) })
		}
	}
	if ctx.Err() != nil || err != nil && errors.Is(s.later(w, t, err), errNotYet) {
		return
	}
	why := ""
	if err != nil {
		why = words(err)
	}
	s.with(ctx, t, func(tx *model.Tx, t *model.Transfer) error { backup.Deleted(tx, t, why); return nil })
}
