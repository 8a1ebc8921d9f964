package backuprunner

import (
	"context"

	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/backup"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// withSnapshot commits a transaction that requests a snapshot, takes the snapshot, and then commits the
// request's follow-up transaction.
func (s *Runner) withSnapshot(ctx context.Context, actor string, request func(*model.Tx, *routes.Request) error) error {
	var r routes.Request
	ctx = context.WithoutCancel(ctx)
	_, err := s.cfg.Engine.Do(ctx, actor, func(tx *model.Tx) error { r = routes.Request{}; return request(tx, &r) })
	if err != nil && !engine.MayBeStored(err) {
		return err
	}
	if err == nil {
		r.SnapshotResult, err = s.cfg.Snapshots.Take(ctx, r.SnapshotGroup)
	}
	if err == nil {
		_, err = s.cfg.Engine.Do(ctx, actor, func(tx *model.Tx) error {
			_, err := r.AfterSnapshots(tx, &r)
			return err
		})
	}
	if err != nil && r.SnapshotGroup != "" {
		s.cfg.Snapshots.Abort(ctx, r.SnapshotGroup, r.Undo)
	}
	return err
}

// replace replaces a resource with the backup that a forced restore has fetched.
func (s *Runner) replace(ctx context.Context, t *model.Transfer) {
	if current, ok := s.cfg.Engine.World().Transfers.Get(t.Definition, t.ID); !ok || current.Phase != t.Phase {
		return // an earlier poll already did this
	}
	request := func(tx *model.Tx, r *routes.Request) error { return backup.Replace(tx, t, r) }
	if err := s.withSnapshot(ctx, "backup", request); err != nil && !engine.MayBeStored(err) {
		s.fail(ctx, t, err)
	}
}
