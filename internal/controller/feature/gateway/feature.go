// Package gateway exports resources to clients outside the cluster over iSCSI, NVMe/TCP or NFS. The endpoints and
// bodies are those of LINSTOR Gateway.
//
// The controller does not choose the node that serves a target. It gives the same file to every node with a replica,
// and the promoter of the node that becomes Primary starts the services, so a failover needs no controller. The
// operation of a change ends when the nodes report the desired state: served by one, stopped on all, or deleted.
//
// Invariants: a target and its resource are created in a single transaction. User input reaches resource
// agents only after it has been validated as a name, an address or a password.
package gateway

import (
	"github.com/holdfast-storage/holdfast/internal/controller/feature"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
)

// Title is the name of the feature in the API reference.
const Title = "Gateway targets and services"

// Feature returns what the feature registers.
func Feature() feature.Feature {
	return feature.Feature{
		Title:     Title,
		Routes:    statusRoutes(),
		Workflows: []operation.Workflow{workflow()},
		Alerts:    alerts(),
	}
}
