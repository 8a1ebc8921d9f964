package backuprunner

import (
	"context"
	"errors"
	"fmt"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/backup"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// ErrLinstor is another cluster that LINSTOR controls.
var ErrLinstor = errors.New("LINSTOR controls the other cluster")

// Linstor is the controller of a LINSTOR cluster. There the receiving node waits, and the sending one
// connects to it.
type Linstor interface {
	// ToLinstor has a node there wait for a snapshot of ours. It says where by a call of its own.
	ToLinstor(ctx context.Context, r v1.LinstorShipRequest) error
	// FromLinstor tells where one of our nodes waits for a snapshot of theirs.
	FromLinstor(ctx context.Context, r v1.LinstorReceiveRequest) error
	// LinstorDone tells that a snapshot of theirs has arrived.
	LinstorDone(ctx context.Context, r v1.LinstorDone) error
}

func (s *Shipper) linstor(t *model.Transfer) (Linstor, error) {
	c, err := s.cluster(t)
	if err != nil {
		return nil, err
	}
	l, ok := c.(Linstor)
	if !ok {
		return nil, fmt.Errorf("%w: remote '%s' is this cluster itself", ErrRefused, t.Remote)
	}
	return l, nil
}

// toLinstor takes the next step of sending a snapshot to a LINSTOR cluster.
func (s *Shipper) toLinstor(ctx context.Context, t *model.Transfer, rep wire.ShipReport) error {
	switch {
	case !t.To.Accepted:
		order, err := backup.LinstorOrder(s.cfg.Engine.World(), t, rep, time.Now())
		if err != nil {
			return fmt.Errorf("%w: %w", ErrRefused, err)
		}
		to, err := s.linstor(t)
		if err != nil {
			return err
		}
		if err := to.ToLinstor(ctx, order); err != nil {
			return err
		}
		s.with(ctx, t, func(tx *model.Tx, t *model.Transfer) error { backup.Accepted(tx, t); return nil })
	case rep.Done:
		if s.with(ctx, t, func(tx *model.Tx, t *model.Transfer) error { backup.Stored(tx, t, rep.TransferredKiB*1024); return nil }) {
			s.retain(ctx, t)
		}
	case t.To.Linstor.Host == "" && time.Since(*t.Started) > patience:
		return fmt.Errorf("%w: it has not said within %s where to send the snapshot to; its remote for this cluster may have a wrong address", ErrRefused, patience)
	}
	return nil
}

// invite has a LINSTOR cluster send a snapshot, once our node waits for it.
func (s *Shipper) invite(ctx context.Context, t *model.Transfer) {
	s.mu.Lock()
	rep := s.reports[t.ID]
	s.mu.Unlock()
	call, ready := backup.Invitation(s.cfg.Engine.World(), t, rep)
	if !ready {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	from, err := s.linstor(t)
	if err == nil {
		err = from.FromLinstor(ctx, call)
	}
	if err != nil {
		s.unheard(ctx, t, err)
		return
	}
	s.with(ctx, t, func(tx *model.Tx, t *model.Transfer) error { backup.Invited(tx, t); return nil })
}

// acknowledge lets a LINSTOR cluster forget a transfer. It remembers it until its next start otherwise.
func (s *Shipper) acknowledge(ctx context.Context, t *model.Transfer) {
	if t.From == nil || t.From.Linstor == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	from, err := s.linstor(t)
	if err == nil {
		err = from.LinstorDone(ctx, v1.LinstorDone{Responses: []byte("[]"), LinstorRemoteName: t.From.Linstor.Remote, StltRemoteName: t.From.Linstor.CallbackID})
	}
	if err != nil {
		s.cfg.Log.Warn("another cluster was not told that its snapshot has arrived", "res", t.Definition, "remote", t.Remote, "err", err)
	}
}
