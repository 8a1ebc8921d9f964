package effects

import (
	"context"
	"errors"
	"fmt"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/remote"
	"github.com/holdfast-storage/holdfast/internal/platform/entropy"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// clusterPollInterval is how often another cluster is polled for its progress.
const clusterPollInterval = 2 * time.Second

// Cluster is the controller of another cluster. An error that matches ErrRejected is a final response from
// that controller; other errors may be temporary.
type Cluster interface {
	// Receive asks the cluster to fetch a snapshot. It is idempotent and may return ErrNoBase.
	Receive(ctx context.Context, r v1.BackupReceive) error
	// ReceiveStatus returns the progress of the receive with the given ID.
	ReceiveStatus(ctx context.Context, id string) (v1.BackupReceived, error)
	// AbortReceive aborts the receive with the given ID.
	AbortReceive(ctx context.Context, id string) error
}

// ErrNoBase means that the other cluster does not have the base snapshot of an incremental transfer.
var ErrNoBase = errors.New("the other cluster does not have the base snapshot")

// ErrRejected means that the other cluster rejected a request.
var ErrRejected = errors.New("the other cluster rejected the request")

// clusterClient returns a client for the controller of a transfer's remote.
func (s *Runner) clusterClient(t *model.Transfer) (Cluster, error) {
	w := s.cfg.Engine.World()
	r, err := remote.Find(w, t.Remote, model.RemoteLinstor)
	if err != nil {
		return nil, err
	}
	if remote.IsLocal(w, r) {
		return localCluster{s.cfg.Engine}, nil
	}
	other, err := remote.ClusterSettings(w, r)
	if err != nil {
		return nil, err
	}
	return s.cfg.NewClusterClient(other)
}

// pollCluster asks another cluster to fetch the snapshot that a node offers, and tracks its progress.
func (s *Runner) pollCluster(ctx context.Context, t *model.Transfer) {
	s.mu.Lock()
	rep, tooSoon := s.reports[t.ID], time.Since(s.lastPolled[t.ID]) < clusterPollInterval
	if !tooSoon {
		s.lastPolled[t.ID] = time.Now()
	}
	s.mu.Unlock()
	if rep.Offer == nil || tooSoon {
		return
	}
	if err := s.advanceReceive(ctx, t, rep); err != nil && ctx.Err() == nil {
		s.handleClusterError(ctx, t, err)
		return
	}
	s.setRetry(ctx, t, nil)
}

// advanceReceive sends the next request to the other cluster, and completes the transfer once that cluster
// has all data.
func (s *Runner) advanceReceive(ctx context.Context, t *model.Transfer, rep wire.ShipReport) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	target, err := s.clusterClient(t)
	if err != nil {
		return err
	}
	if t.To.Linstor != nil {
		return s.advanceLinstorSend(ctx, t, rep)
	}
	if !t.To.Accepted {
		if !backup.FitsBase(s.cfg.Engine.World(), t, rep) {
			s.restartWithoutBase(ctx, t)
			return nil
		}
		req, err := backup.ReceiveRequest(s.cfg.Engine.World(), t, rep, time.Now(), entropy.Bytes)
		if err != nil {
			return err
		}
		err = target.Receive(ctx, req)
		if errors.Is(err, ErrLinstor) && t.Base == "" {
			s.updateTransfer(ctx, t, func(tx *model.Tx, t *model.Transfer) error {
				backup.MarkLinstorReceiver(tx, t)
				return nil
			})
			return nil
		}
		if (errors.Is(err, ErrNoBase) || errors.Is(err, ErrLinstor)) && t.Base != "" {
			s.restartWithoutBase(ctx, t)
			return nil
		} else if err != nil {
			return err
		}
		s.updateTransfer(ctx, t, func(tx *model.Tx, t *model.Transfer) error { backup.MarkAccepted(tx, t); return nil })
		return nil
	}
	state, err := target.ReceiveStatus(ctx, t.ID)
	switch {
	case err != nil:
		return err
	case !state.Done:
		return nil
	case state.Problem != "":
		return fmt.Errorf("%w: %s", ErrRejected, state.Problem)
	}
	if s.updateTransfer(ctx, t, func(tx *model.Tx, t *model.Transfer) error {
		backup.FinishUpload(tx, t, rep.TransferredKiB*1024)
		return nil
	}) {
		s.applyRetention(ctx, t)
	}
	return nil
}

func (s *Runner) restartWithoutBase(ctx context.Context, t *model.Transfer) {
	s.updateTransfer(ctx, t, func(tx *model.Tx, t *model.Transfer) error {
		backup.RestartWithoutBase(tx, t)
		return nil
	})
}

// handleClusterError aborts a transfer if the other cluster rejected it or has been unreachable for too long.
func (s *Runner) handleClusterError(ctx context.Context, t *model.Transfer, err error) {
	s.cfg.Log.Warn("request to another cluster failed", "res", t.Definition, "remote", t.Remote, "err", err)
	if errors.Is(err, ErrRejected) || !s.scheduleRetry(ctx, t, err) {
		s.fail(ctx, t, err)
	}
}

// cancelReceive notifies the other cluster that a snapshot is no longer being sent. If it returns false, the
// next poll tries again.
func (s *Runner) cancelReceive(ctx context.Context, t *model.Transfer) bool {
	if !t.To.Accepted {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	target, err := s.clusterClient(t)
	if err == nil {
		err = target.AbortReceive(ctx, t.ID)
	}
	if ctx.Err() == nil && (err == nil || errors.Is(err, ErrRejected)) {
		return true
	}
	// Stop trying eventually. The other cluster also detects that the snapshot is no longer offered.
	return time.Since(*t.Started) > outageTimeout
}
