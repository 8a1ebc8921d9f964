package layer

import "github.com/holdfast-storage/holdfast/api/link/v1"

// Network is a layer that connects the nodes of a resource.
type Network interface {
	// Reaches tells whether the layer gives a device without one below it on this node.
	Reaches(r *link.Resource) bool
	// Exports tells whether the layers above run on the nodes that use the device.
	Exports(r *link.Resource) bool
}
