package layer

import (
	"context"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Identifier is implemented by layers that recognize their devices by an on-disk UUID. LINSTOR chooses that
// UUID at random, so a volume that is taken over from LINSTOR adopts it as its own.
type Identifier interface {
	// Identity reads the on-disk UUID of a volume's device. lower is the path of the device below the layer,
	// and observed is the result of Scan. It returns an error if the device has no UUID.
	Identity(ctx context.Context, h hostio.Host, observed any, resource string, volume int,
		lower string) (string, error)
}

// Adopter is a marker interface for layers whose devices do not carry the volume's UUID. Such a layer does
// not need an Identifier to recognize the devices that are taken over from LINSTOR.
type Adopter interface{ Adopts() }
