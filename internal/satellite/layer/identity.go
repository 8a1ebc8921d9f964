package layer

import (
	"context"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Identifier is a layer that goes by an identity on the device, which LINSTOR has chosen at
// random: a volume that is taken over gets that one as its own.
type Identifier interface {
	// Identity reads the identity that the device of a volume bears. lower is the device below
	// it, and observed what Scan has answered. A device without one is a fault.
	Identity(ctx context.Context, h hostio.Host, observed any, resource string, volume int, lower string) (string, error)
}

// Adopter is a layer whose devices bear no identity of the volume: it recognises by itself what
// is taken over from LINSTOR.
type Adopter interface{ Adopts() }
