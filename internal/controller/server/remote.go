package server

import (
	"context"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// reachWith makes the check that a remote can be used.
func reachWith(open func(wire.Remote) (shipping.Store, error)) func(context.Context, wire.Remote) error {
	return func(ctx context.Context, r wire.Remote) error {
		store, err := open(r)
		if err != nil {
			return err
		}
		return shipping.Check(ctx, store)
	}
}
