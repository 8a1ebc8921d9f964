package effects

import (
	"context"
	"errors"
	"fmt"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// ErrLinstor means that the other cluster is managed by LINSTOR.
var ErrLinstor = errors.New("the other cluster is managed by LINSTOR")

// Linstor is the controller of a LINSTOR cluster. In LINSTOR's protocol the receiving node listens and the
// sending node connects to it.
type Linstor interface {
	// RequestReceiver asks LINSTOR to have a node listen for our snapshot. LINSTOR reports the address in a
	// separate request.
	RequestReceiver(ctx context.Context, r v1.LinstorShipRequest) error
	// SendListenAddress sends LINSTOR the address at which one of our nodes listens for its snapshot.
	SendListenAddress(ctx context.Context, r v1.LinstorReceiveRequest) error
	// NotifyReceived notifies LINSTOR that its snapshot has been received.
	NotifyReceived(ctx context.Context, r v1.LinstorDone) error
}

func (s *Runner) linstorClient(t *model.Transfer) (Linstor, error) {
	c, err := s.clusterClient(t)
	if err != nil {
		return nil, err
	}
	l, ok := c.(Linstor)
	if !ok {
		return nil, fmt.Errorf("%w: remote '%s' refers to the local cluster", ErrRejected, t.Remote)
	}
	return l, nil
}

// advanceLinstorSend performs the next step of sending a snapshot to a LINSTOR cluster.
func (s *Runner) advanceLinstorSend(ctx context.Context, t *model.Transfer, rep wire.ShipReport) error {
	switch {
	case !t.To.Accepted:
		req, err := backup.LinstorShipRequest(s.cfg.Engine.World(), t, rep, time.Now())
		if err != nil {
			return fmt.Errorf("%w: %w", ErrRejected, err)
		}
		target, err := s.linstorClient(t)
		if err != nil {
			return err
		}
		if err := target.RequestReceiver(ctx, req); err != nil {
			return err
		}
		s.updateTransfer(ctx, t, func(tx *model.Tx, t *model.Transfer) error { backup.MarkAccepted(tx, t); return nil })
	case rep.Done:
		if s.updateTransfer(ctx, t, func(tx *model.Tx, t *model.Transfer) error {
			backup.FinishUpload(tx, t, rep.TransferredKiB*1024)
			return nil
		}) {
			s.applyRetention(ctx, t)
		}
	case t.To.Linstor.Host == "" && time.Since(*t.Started) > outageTimeout:
		return fmt.Errorf("%w: it did not report a destination for the snapshot within %s; "+
			"its remote for this cluster may have the wrong address", ErrRejected, outageTimeout)
	}
	return nil
}

// requestLinstorSend asks a LINSTOR cluster to send a snapshot, once our node is listening for it.
func (s *Runner) requestLinstorSend(ctx context.Context, t *model.Transfer) {
	s.mu.Lock()
	rep := s.reports[t.ID]
	s.mu.Unlock()
	req, ready := backup.LinstorReceiveRequest(s.cfg.Engine.World(), t, rep)
	if !ready {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	source, err := s.linstorClient(t)
	if err == nil {
		err = source.SendListenAddress(ctx, req)
	}
	if err != nil {
		s.handleClusterError(ctx, t, err)
		return
	}
	s.setRetry(ctx, t, nil)
	s.updateTransfer(ctx, t, func(tx *model.Tx, t *model.Transfer) error {
		backup.MarkSenderNotified(tx, t)
		return nil
	})
}

// notifyLinstorDone notifies a LINSTOR cluster that a transfer is complete. Otherwise LINSTOR would keep the
// transfer until its next restart.
func (s *Runner) notifyLinstorDone(ctx context.Context, t *model.Transfer) {
	if t.From == nil || t.From.Linstor == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	source, err := s.linstorClient(t)
	if err == nil {
		err = source.NotifyReceived(ctx, v1.LinstorDone{
			Responses:         []byte("[]"),
			LinstorRemoteName: t.From.Linstor.Remote,
			StltRemoteName:    t.From.Linstor.CallbackID,
		})
	}
	if err != nil {
		s.cfg.Log.Warn("failed to notify another cluster that its snapshot was received", "res", t.Definition, "remote",
			t.Remote, "err", err)
	}
}
