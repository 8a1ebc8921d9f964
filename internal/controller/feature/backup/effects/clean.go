package effects

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// nodeAbortTimeout is the time after which an unreachable node has aborted its jobs automatically.
const nodeAbortTimeout = 6 * time.Minute

// hasNodeStopped reports whether the node of a failed transfer has stopped working on it.
func (s *Runner) hasNodeStopped(w *model.World, t *model.Transfer) bool {
	if _, known := w.Nodes.Get(t.Node); !known {
		return true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	n := s.nodes[t.Node]
	if n == nil {
		// This controller has not polled the node yet.
		n = &nodeState{jobIDs: []string{t.ID}, lastSeen: time.Now()}
		s.nodes[t.Node] = n
	}
	return (!n.polling && !slices.Contains(n.jobIDs, t.ID)) || time.Since(n.lastSeen) > nodeAbortTimeout
}

// quickRetry is the retry policy within one poll; the next poll resumes the work.
func quickRetry() shipping.RetryPolicy {
	return shipping.RetryPolicy{MaxAttempts: 2, InitialDelay: time.Second, MaxDelay: time.Second}
}

// clean removes the partial data of a failed transfer from its remote.
func (s *Runner) clean(ctx context.Context, t *model.Transfer) {
	if t.Kind == model.TransferBackup && len(t.Objects) > 0 && !s.deleteObjects(ctx, t) {
		return
	}
	if t.To != nil && !s.cancelReceive(ctx, t) {
		return
	}
	s.updateTransfer(ctx, t, func(tx *model.Tx, t *model.Transfer) error { backup.FinishCleanup(tx, t); return nil })
}

// deleteObjects deletes the objects of an incomplete backup. If it returns false, the next poll resumes the
// work.
func (s *Runner) deleteObjects(ctx context.Context, t *model.Transfer) bool {
	w := s.cfg.Engine.World()
	store, err := s.openStore(w, t.Remote)
	if err == nil && backup.OwnsName(t) && !t.Aborted {
		var complete bool
		if complete, err = s.finishIfComplete(ctx, store, t); complete {
			return false
		}
	}
	for _, key := range t.Objects {
		if err == nil {
			err = shipping.AbortUploads(ctx, store, quickRetry(), key)
		}
		if err == nil {
			err = store.discard(ctx, key)
		}
	}
	if err == nil {
		return true
	}
	if ctx.Err() != nil || errors.Is(s.deferIfTemporary(ctx, t, err), errRetryLater) {
		return false
	}
	s.cfg.Log.Warn("cleanup of a failed backup failed; objects may remain on the remote", "res", t.Definition, "remote",
		t.Remote, "objects", t.Objects, "err", err)
	return true
}

// finishIfComplete reads back the manifest of a failed backup, because the upload of the manifest may have
// succeeded without a response. If the manifest exists, the backup is complete; finishIfComplete then records
// it as successful and returns true.
func (s *Runner) finishIfComplete(ctx context.Context, store bucket, t *model.Transfer) (bool, error) {
	m, err := store.readManifest(ctx, t.Backup+".meta", maxManifestBytes)
	if err != nil || m.Manifest == nil || m.SnapshotUUID != t.SnapshotUUID {
		return false, err
	}
	if err := store.discard(ctx, backup.ClaimKey(t)); err != nil {
		if errors.Is(s.deferIfTemporary(ctx, t, err), errRetryLater) {
			return false, errRetryLater
		}
		s.cfg.Log.Warn("failed to delete the claim of a complete backup", "object", backup.ClaimKey(t), "err", err)
	}
	s.updateTransfer(ctx, t, func(tx *model.Tx, t *model.Transfer) error {
		backup.FinishUpload(tx, t, m.Bytes())
		return nil
	})
	return true, nil
}

// deleteBackups deletes backups. Manifests are deleted first, so that no manifest is left without its data.
func (s *Runner) deleteBackups(ctx context.Context, t *model.Transfer) {
	if len(t.Releases) > 0 {
		s.releaseBackups(ctx, t) // the next poll continues
		return
	}
	w := s.cfg.Engine.World()
	store, err := s.openStore(w, t.Remote)
	for _, key := range t.Objects {
		if err == nil {
			err = shipping.RetryPolicy{
				MaxAttempts:  5,
				InitialDelay: time.Second,
				MaxDelay:     8 * time.Second,
			}.Do(ctx, func() error { return store.Delete(ctx, key) })
		}
	}
	if ctx.Err() != nil || (err != nil && errors.Is(s.deferIfTemporary(ctx, t, err), errRetryLater)) {
		return
	}
	reason := ""
	if err != nil {
		reason = errorText(err)
	}
	s.updateTransfer(ctx, t, func(tx *model.Tx, t *model.Transfer) error {
		backup.FinishDelete(tx, t, reason)
		return nil
	})
}

// applyRetention deletes the backups that have expired under the schedule of a new backup.
func (s *Runner) applyRetention(ctx context.Context, t *model.Transfer) {
	if t.Schedule == "" {
		return
	}
	var c *backupmanifest.Catalog
	var err error
	if t.To == nil { // another cluster applies its own retention
		c, err = s.Catalog(ctx, t.Remote)
	}
	if err != nil {
		s.cfg.Log.Warn("cannot list backups; retention postponed", "res", t.Definition, "remote", t.Remote, "err", err)
		return
	}
	s.update(ctx, "retain", func(tx *model.Tx) error { backup.ApplyRetention(tx, t, c); return nil })
}
