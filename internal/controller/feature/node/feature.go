// Package node manages the hosts of the cluster: nodes, their network interfaces, and their storage pools.
//
// A node is a name, and the identity of the host that has joined under it. Deleting a node waits for its replicas,
// whereas declaring it lost gives them up. Evacuation and eviction only mark the node; the feature redundancy moves the
// disks.
//
// Package storagepool has the pools and their alerts, and space the history of their usage. Package maintenance takes a
// node out of service for a restart, if the model of risk says that no resource would stop.
package node

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/feature"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/node/maintenance"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/node/space"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/node/storagepool"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
)

// Title is the name of the feature in the API reference.
const Title = "Nodes and storage pools"

// Feature returns what the feature registers.
func Feature() feature.Feature {
	return feature.Feature{
		Title: Title,
		Routes: slices.Concat(routes(), maintenanceRoutes(), storagepool.Routes(),
			[]route.Route{eventRoute(), space.Route()}),
		Workflows: []operation.Workflow{maintenance.Workflow()},
		Timers:    []operation.Timer{space.Timer()},
		Alerts:    alerts(),
	}
}
