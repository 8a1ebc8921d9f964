package backuprunner

import (
	"context"
	"errors"
	"fmt"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/backup"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/remote"
	"github.com/holdfast-storage/holdfast/internal/platform/entropy"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// askEvery is how often another cluster is asked how far it is.
const askEvery = 2 * time.Second

// Cluster is the controller of another cluster. Errors that match ErrRefused are its own words;
// others may go away.
type Cluster interface {
	// Receive has it fetch a snapshot; asking again changes nothing. The error may be ErrNoBase.
	Receive(ctx context.Context, r v1.BackupReceive) error
	// Received tells how far it is with that, by its id.
	Received(ctx context.Context, id string) (v1.BackupReceived, error)
	// EndReceive has it give that up.
	EndReceive(ctx context.Context, id string) error
}

// ErrNoBase is another cluster that has not the snapshot that a transfer rests on.
var ErrNoBase = errors.New("the other cluster does not have the snapshot before")

// ErrRefused is another cluster that does not want what it is asked for.
var ErrRefused = errors.New("the other cluster refuses")

// cluster reaches the controller that a transfer goes to.
func (s *Shipper) cluster(t *model.Transfer) (Cluster, error) {
	w := s.cfg.Engine.World()
	r, err := remote.Find(w, t.Remote, model.RemoteLinstor)
	if err != nil {
		return nil, err
	}
	if remote.IsLocal(w, r) {
		return localCluster{s.cfg.Engine}, nil
	}
	other, err := remote.Cluster(w, r)
	if err != nil {
		return nil, err
	}
	return s.cfg.Cluster(other)
}

// handOver has another cluster fetch a snapshot that a node offers, and learns how far it is.
func (s *Shipper) handOver(ctx context.Context, t *model.Transfer) {
	s.mu.Lock()
	rep, early := s.reports[t.ID], time.Since(s.asked[t.ID]) < askEvery
	if !early {
		s.asked[t.ID] = time.Now()
	}
	s.mu.Unlock()
	if rep.Offer == nil || early {
		return
	}
	if err := s.fetched(ctx, t, rep); err != nil && ctx.Err() == nil {
		s.unheard(ctx, t, err)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.failing, t.ID)
}

// fetched asks the other cluster, and ends the transfer when that has all data.
func (s *Shipper) fetched(ctx context.Context, t *model.Transfer, rep wire.ShipReport) error {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	to, err := s.cluster(t)
	if err != nil {
		return err
	}
	if t.To.Linstor != nil {
		return s.toLinstor(ctx, t, rep)
	}
	if !t.To.Accepted {
		order, err := backup.Order(s.cfg.Engine.World(), t, rep, time.Now(), entropy.Bytes)
		if err != nil {
			return err
		}
		err = to.Receive(ctx, order)
		if errors.Is(err, ErrLinstor) && t.Base == "" {
			s.with(ctx, t, func(tx *model.Tx, t *model.Transfer) error { backup.ByLinstor(tx, t); return nil })
			return nil
		}
		if (errors.Is(err, ErrNoBase) || errors.Is(err, ErrLinstor)) && t.Base != "" {
			s.with(ctx, t, func(tx *model.Tx, t *model.Transfer) error { backup.SendAll(tx, t); return nil })
			return nil
		} else if err != nil {
			return err
		}
		s.with(ctx, t, func(tx *model.Tx, t *model.Transfer) error { backup.Accepted(tx, t); return nil })
		return nil
	}
	state, err := to.Received(ctx, t.ID)
	switch {
	case err != nil:
		return err
	case !state.Done:
		return nil
	case state.Problem != "":
		return fmt.Errorf("%w: %s", ErrRefused, state.Problem)
	}
	if s.with(ctx, t, func(tx *model.Tx, t *model.Transfer) error { backup.Stored(tx, t, rep.TransferredKiB*1024); return nil }) {
		s.retain(ctx, t)
	}
	return nil
}

// unheard gives a transfer up where the other cluster refuses it, or was out of reach for long.
func (s *Shipper) unheard(ctx context.Context, t *model.Transfer, err error) {
	s.cfg.Log.Warn("another cluster was not asked to fetch a snapshot", "res", t.Definition, "remote", t.Remote, "err", err)
	if errors.Is(err, ErrRefused) || s.failingFor(t) > patience {
		s.fail(ctx, t, err)
	}
}

// takeBack tells the other cluster that a snapshot is not sent any more; false goes on at the
// next look.
func (s *Shipper) takeBack(ctx context.Context, t *model.Transfer) bool {
	if !t.To.Accepted {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	to, err := s.cluster(t)
	if err == nil {
		err = to.EndReceive(ctx, t.ID)
	}
	// It notices by itself that the snapshot is not offered any more.
	return ctx.Err() == nil && (err == nil || errors.Is(err, ErrRefused)) || time.Since(*t.Started) > patience
}
