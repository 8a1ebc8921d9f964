package etcd

import (
	"context"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// SkipEpochs releases the lease, whoever holds it, and raises its epoch by n. Unlike Advance, it keeps the
// revision, so that the satellites can still detect that the database is stale.
func (d *DB) SkipEpochs(ctx context.Context, n uint64) error {
	return d.changeLease(ctx, func(stored store.Lease) (store.Lease, error) {
		return store.Lease{Epoch: stored.Epoch + n}, nil
	})
}
