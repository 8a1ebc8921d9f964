package server

import (
	"context"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// remoteCheck returns a function that checks whether a backup remote is reachable and writable.
func remoteCheck(open func(wire.Remote) (shipping.Store, error)) func(context.Context, wire.Remote) error {
	return func(ctx context.Context, r wire.Remote) error {
		store, err := open(r)
		if err != nil {
			return err
		}
		return shipping.Check(ctx, store)
	}
}
