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

// RequestID asks the controller to add the identifier of a device that LINSTOR created to link.Resource.LayerIDs.
// The layer must have verified that the device belongs to the volume. The layers above are not planned meanwhile.
func (o *Output) RequestID(volume int, key, id string) {
	o.ReportID(volume, key, id, "The controller has not recorded the identifier "+id+" yet.")
}

// ReportID reports an identifier, and keeps the layers above from being planned for the given reason.
func (o *Output) ReportID(volume int, key, id, reason string) {
	if o.LayerIDs == nil {
		o.LayerIDs = map[int]map[string]string{}
	}
	if o.LayerIDs[volume] == nil {
		o.LayerIDs[volume] = map[string]string{}
	}
	o.LayerIDs[volume][key] = id
	o.Waiting = append(o.Waiting, reason)
}
