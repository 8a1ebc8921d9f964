package effects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// nodePollTask returns a function that polls a node with transfers, or nil if there is nothing to do now. The
// caller must hold mu.
func (s *Runner) nodePollTask(name string, transfers []*model.Transfer) func(context.Context) {
	peer, online := s.cfg.Peer(name)
	n := s.nodes[name]
	if n == nil {
		n = &nodeState{lastSeen: time.Now()}
		s.nodes[name] = n
	}
	if n.polling {
		return nil
	}
	if !online {
		if time.Since(n.lastSeen) < outageTimeout {
			return nil
		}
		return func(ctx context.Context) {
			for _, t := range transfers {
				s.fail(ctx, t, fmt.Errorf("node '%s' has been unreachable for %s", name, outageTimeout))
			}
		}
	}
	n.polling = true
	return func(ctx context.Context) {
		resp, sent, err := s.sendJobs(ctx, peer, name, transfers)
		// Do not poll the node again until its response is stored. If the satellite restarted in the
		// meantime, another poll would make it repeat a job that it has already reported as done.
		defer func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			n.polling = false
		}()
		s.mu.Lock()
		if err == nil {
			n.lastSeen, n.jobIDs = time.Now(), append(sent, resp.CleaningUp...)
			for _, r := range resp.Jobs {
				s.reports[r.ID], s.histories[r.ID] = r, s.histories[r.ID].Add(n.lastSeen, r)
			}
		}
		s.mu.Unlock()
		if err != nil {
			s.cfg.Log.Warn("failed to send backup jobs to a node", "node", name, "err", err)
			return
		}
		for _, r := range resp.Jobs {
			i := slices.IndexFunc(transfers, func(t *model.Transfer) bool { return t.ID == r.ID })
			if i >= 0 && !endsOnRemote(transfers[i], r) {
				s.applyReport(ctx, transfers[i], r)
			}
		}
	}
}

// failAfterOutage ends a queued restore whose node does not return, so that it can be repeated on another node.
func (s *Runner) failAfterOutage(ctx context.Context, t *model.Transfer) {
	if err := fmt.Errorf("node '%s' is offline", t.Node); !s.scheduleRetry(ctx, t, err) {
		s.fail(ctx, t, err)
	}
}

// sendJobs sends a node its jobs. It returns the response and the IDs of the jobs that were sent.
func (s *Runner) sendJobs(
	ctx context.Context, peer link.Peer, name string, transfers []*model.Transfer,
) (wire.ShipResponse, []string, error) {
	req := wire.ShipRequest{Fence: s.cfg.Fence(), RateKiB: backup.NodeRateLimitKiB(s.cfg.Engine.World(), name)}
	var ids []string
	for _, t := range transfers {
		if !usesBucket(t) {
			s.prepareJob(ctx, t)
		}
		ids = append(ids, t.ID)
		if job, isReady := s.readyJob(t); isReady {
			req.Jobs = append(req.Jobs, backup.RefreshJob(s.cfg.Engine.World(), t, job))
		} else {
			req.Keep = append(req.Keep, t.ID)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	resp, err := peer.Ship(ctx, req)
	return resp, ids, err
}

// errRetryLater means that the work cannot start now and will be retried.
var errRetryLater = errors.New("retry later")

// fail marks a transfer as failed, unless the controller is shutting down.
func (s *Runner) fail(ctx context.Context, t *model.Transfer, err error) {
	if ctx.Err() != nil {
		return
	}
	s.updateTransfer(ctx, t, func(tx *model.Tx, t *model.Transfer) error {
		backingup.Fail(tx, t, errorText(err), false)
		return nil
	})
}

// errorText formats an error with its cause and correction.
func errorText(err error) string {
	if f, ok := apierror.As(err); ok {
		return strings.TrimSpace(f.Error() + " " + f.Correction)
	}
	return err.Error()
}

// prepareJob builds the job of a transfer, unless that has been done. At that point its base must exist and its name
// must be unused.
func (s *Runner) prepareJob(ctx context.Context, t *model.Transfer) {
	s.mu.Lock()
	job, cached := s.jobs[t.ID]
	s.mu.Unlock()
	if cached {
		return
	}
	w := s.cfg.Engine.World()
	c, err := s.prepare(ctx, w, t)
	if err == nil {
		job, err = backup.BuildJob(w, t, c)
	}
	if err != nil {
		if err = s.deferIfTemporary(ctx, t, err); !errors.Is(err, errRetryLater) {
			s.fail(ctx, t, err)
		}
		return
	}
	s.setRetry(ctx, t, nil)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.jobs[t.ID] = job
}

// prepare reads the catalog of a transfer's remote and, for a new backup, reserves its name. A full backup gets no
// catalog.
func (s *Runner) prepare(ctx context.Context, w *model.World, t *model.Transfer) (*backupmanifest.Catalog, error) {
	switch {
	case t.To != nil, t.Kind == model.TransferMove:
		return nil, nil
	case t.From != nil:
		return backup.OfferedCatalog(t.From)
	}
	store, err := s.openStore(w, t.Remote)
	if err != nil {
		return nil, err
	}
	if t.Kind == model.TransferBackup {
		return s.prepareUpload(ctx, store, t)
	}
	return s.readCatalog(ctx, t.Remote, store, "")
}

// outageTimeout is how long a remote may be unreachable before a transfer is aborted.
const outageTimeout = 10 * time.Minute

// prepareUpload ensures that a backup does not overwrite another backup, and that its entire chain of bases
// still exists. A base can disappear because bucket lifecycle rules delete the oldest objects, starting with
// the full backup.
//
// The base is final once the name is claimed, because the node may then have uploaded an incremental stream.
func (s *Runner) prepareUpload(ctx context.Context, store bucket, t *model.Transfer) (*backupmanifest.Catalog, error) {
	isClaimed := backup.OwnsName(t)
	if isClaimed {
		// An earlier controller may have written the manifest. Another upload would not match its keys and checksums.
		if isComplete, err := s.finishIfComplete(ctx, store, t); isComplete || err != nil {
			return nil, cmp.Or(err, errRetryLater)
		}
	} else if len(store.keys) == 0 && !store.remote.AllowUnencrypted {
		c, err := s.readCatalog(ctx, t.Remote, store, "")
		if err != nil {
			return nil, err
		}
		if err := backup.CheckUnencryptedUpload(t.Remote, c); err != nil {
			return nil, err
		}
	}
	switch c, isUsable, err := s.checkBase(ctx, store, t); {
	case err != nil, isUsable && isClaimed:
		return c, err
	case isUsable:
		return c, s.claimName(ctx, store, t)
	case isClaimed:
		return nil, apierror.New(v1.FailInvalidBackupConfig, "Backup '%s' is no longer usable as a base.",
			t.BaseBackup).Fix("Repeat the backup; it will be a full one.")
	}
	s.cfg.Log.Warn("the previous backup is incomplete, damaged or released, or has another key; creating a full backup",
		"res", t.Definition, "remote", t.Remote)
	s.updateTransfer(ctx, t, func(tx *model.Tx, t *model.Transfer) error {
		next := *t
		next.Base, next.BaseBackup, next.BaseSnapshot = "", "", ""
		tx.PutTransfer(&next)
		return nil
	})
	return nil, errRetryLater
}

// checkBase reports whether the chain below a backup is intact, and returns its catalog. A full backup needs none.
func (s *Runner) checkBase(
	ctx context.Context, store bucket, t *model.Transfer,
) (c *backupmanifest.Catalog, isUsable bool, err error) {
	if t.BaseBackup == "" {
		return nil, true, nil
	}
	c, err = s.readCatalog(ctx, t.Remote, store, t.Definition+"_")
	if err != nil {
		return nil, false, err
	}
	base, exists := c.Find(t.BaseBackup)
	// A chain has a single key, so that an old key is not needed for new backups.
	hasSameKey := exists && base.Manifest.KeyID == store.currentKeyID()
	// Another cluster may be deleting a released backup.
	return c, hasSameKey && !base.Released && backup.IsIntact(s.cfg.Engine.World(), t.Remote, c, base), nil
}

// applyReport processes a node's report about a transfer.
func (s *Runner) applyReport(ctx context.Context, t *model.Transfer, r wire.ShipReport) {
	if t.Kind == model.TransferMove && r.Problem == nil {
		s.updateTransfer(ctx, t, func(tx *model.Tx, t *model.Transfer) error {
			backup.AdvanceMove(tx, t, r)
			return nil
		})
		return
	}
	if r.Done && t.Kind != model.TransferBackup {
		s.mu.Lock()
		job := s.jobs[t.ID]
		s.mu.Unlock()
		s.updateTransfer(ctx, t, func(tx *model.Tx, t *model.Transfer) error {
			backup.RecordSuccessfulRead(tx, t, job, r)
			backup.WarnIfUnchecked(tx, t, job, r)
			return nil
		})
	}
	switch {
	case r.Problem != nil:
		reason := errorText(&apierror.Error{
			Message:    r.Problem.Message,
			Cause:      r.Problem.Cause,
			Correction: r.Problem.Correction,
		})
		s.updateTransfer(ctx, t, func(tx *model.Tx, t *model.Transfer) error {
			backup.FailOnNode(tx, t, reason, r.Problem)
			return nil
		})
	case !r.Done || t.To != nil: // still running, or the receiving side ends it
	case t.Kind == model.TransferVerify || t.Kind == model.TransferRestoreTest:
		s.updateTransfer(ctx, t, func(tx *model.Tx, t *model.Transfer) error {
			backup.FinishVerification(tx, t, r)
			return nil
		})
	case t.Kind == model.TransferRestore:
		s.notifyLinstorDone(ctx, t)
		reason := errors.New("its replica could not be stored; see the controller log")
		if !s.updateTransfer(ctx, t, func(tx *model.Tx, t *model.Transfer) error {
			err := backup.FinishDownload(tx, t, r)
			reason = cmp.Or(err, reason)
			return err
		}) {
			s.fail(ctx, t, reason)
		}
	default:
		s.writeManifest(ctx, t, r)
	}
}

// writeManifest completes a backup by writing its manifest.
func (s *Runner) writeManifest(ctx context.Context, t *model.Transfer, r wire.ShipReport) {
	w := s.cfg.Engine.World()
	if current, ok := w.Transfers.Get(t.Definition, t.ID); !ok || current.Phase != t.Phase {
		return // the transfer was aborted
	}
	store, err := s.openStore(w, t.Remote)
	if err == nil {
		key, m := backup.BuildManifest(w, t, r, time.Now())
		err = s.publish(ctx, store, key, m)
	}
	if err == nil {
		err = store.discard(ctx, backup.ClaimKey(t))
	}
	if err != nil {
		if err = s.deferIfTemporary(ctx, t, err); !errors.Is(err, errRetryLater) {
			s.fail(ctx, t, fmt.Errorf("cannot write the manifest: %w", err))
		}
		return
	}
	bytes := int64(0)
	for _, v := range r.Volumes {
		bytes += v.Bytes
	}
	if s.updateTransfer(ctx, t, func(tx *model.Tx, t *model.Transfer) error {
		backup.FinishUpload(tx, t, bytes)
		return nil
	}) {
		s.applyRetention(ctx, t)
	}
}
