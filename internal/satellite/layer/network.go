package layer

import "github.com/holdfast-storage/holdfast/api/link/v1"

// Network is implemented by layers that connect the nodes of a resource.
type Network interface {
	// AccessesRemotely reports whether the layer can provide a device on this node without a local device
	// below it.
	AccessesRemotely(r *link.Resource) bool
	// Exports reports whether the layer exports the device to other nodes. The layers above it then run on
	// the nodes that use the device instead of on this node.
	Exports(r *link.Resource) bool
}
