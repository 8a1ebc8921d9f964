package effects

import (
	"context"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func (s *Service) schedule(w *model.World, d *model.Definition, now, _ time.Time) []operation.Job {
	due, isEnabled := snapshot.NextAutomatic(w, d, now)
	if !isEnabled {
		s.failedAt.Delete(d.UUID)
		return nil
	}
	if failed, ok := s.failedAt.Load(d.UUID); ok && failed.(time.Time).Add(operation.RetryInterval).After(due) {
		due = failed.(time.Time).Add(operation.RetryInterval)
	}
	return []operation.Job{{Name: "automatic snapshot", Due: due,
		Run: func(ctx context.Context) error { return s.takeSnapshot(ctx, d.Name, d.UUID) }}}
}

func (s *Service) takeSnapshot(ctx context.Context, name, uuid string) error {
	const actor = "automatic snapshot"
	_, err := s.StartScheduled(ctx, actor, func(tx *model.Tx) (string, error) {
		id := tx.NewUUID()
		return id, snapshot.RequestAutomatic(tx, name, id)
	})
	if err != nil {
		s.failedAt.Store(uuid, time.Now())
		return s.RecordMissed(ctx, actor, name, err, func(tx *model.Tx, reason string) {
			snapshot.RecordMissed(tx, name, reason)
		})
	}
	s.failedAt.Delete(uuid)
	var deleted []string
	_, err = s.Engine.Do(context.WithoutCancel(ctx), actor, func(tx *model.Tx) error {
		deleted = snapshot.RecordTaken(tx, name)
		return nil
	})
	if err == nil && len(deleted) > 0 {
		s.Log.Info("deleted expired automatic snapshots", "res", name, "snapshots", deleted)
	}
	return err
}
