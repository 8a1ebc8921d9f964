package effects

import (
	"context"
	"fmt"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// localCluster implements Cluster for snapshots that this cluster ships to itself.
type localCluster struct{ engine *engine.Engine }

// Receive implements Cluster.
func (l localCluster) Receive(ctx context.Context, r v1.BackupReceive) error {
	_, err := l.engine.Do(ctx, "backup", func(tx *model.Tx) error { _, err := backup.Receive(tx, &r); return err })
	if f, ok := apierror.As(err); ok && f.Code == v1.FailNotFoundSnapshot {
		return fmt.Errorf("%w: %w", ErrNoBase, asRejection(err))
	}
	return asRejection(err)
}

// ReceiveStatus implements Cluster.
func (l localCluster) ReceiveStatus(_ context.Context, id string) (v1.BackupReceived, error) {
	state, err := backup.ReceiveStatus(l.engine.World(), id)
	return state, asRejection(err)
}

// AbortReceive implements Cluster.
func (l localCluster) AbortReceive(ctx context.Context, id string) error {
	_, err := l.engine.Do(ctx, "backup", func(tx *model.Tx) error { backup.AbortReceive(tx, id); return nil })
	return err
}

// asRejection marks an API error as final, meaning that a retry would not change the result.
func asRejection(err error) error {
	if _, ok := apierror.As(err); ok && !engine.MayBeStored(err) {
		return fmt.Errorf("%w: %w", ErrRejected, err)
	}
	return err
}
