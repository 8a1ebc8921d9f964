package backuprunner

import (
	"context"

	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/backup"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// withSnapshot stores a change that orders a snapshot, takes the snapshot, and stores what follows.
func (s *Shipper) withSnapshot(ctx context.Context, actor string, order func(*model.Tx, *routes.Request) error) error {
	var r routes.Request
	ctx = context.WithoutCancel(ctx)
	_, err := s.cfg.Engine.Do(ctx, actor, func(tx *model.Tx) error { r = routes.Request{}; return order(tx, &r) })
	if err != nil && !engine.MayBeStored(err) {
		return err
	}
	if err == nil {
		r.Taken, err = s.cfg.Snapshots.Take(ctx, r.TakeSnapshots)
	}
	if err == nil {
		_, err = s.cfg.Engine.Do(ctx, actor, func(tx *model.Tx) error { _, err := r.Then(tx, &r); return err })
	}
	if err != nil && r.TakeSnapshots != "" {
		s.cfg.Snapshots.Abort(ctx, r.TakeSnapshots, r.Undo)
	}
	return err
}

// replace has a resource give way to the backup that a forced restore has fetched.
func (s *Shipper) replace(ctx context.Context, t *model.Transfer) {
	if now, ok := s.cfg.Engine.World().Transfers.Get(t.Definition, t.ID); !ok || now.Phase != t.Phase {
		return // the look before has done it
	}
	order := func(tx *model.Tx, r *routes.Request) error { return backup.Replace(tx, t, r) }
	if err := s.withSnapshot(ctx, "backup", order); err != nil && !engine.MayBeStored(err) {
		s.fail(ctx, t, err)
	}
}
