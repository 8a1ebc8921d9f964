// Package replicationtls brings DRBD's connections in line with the property DrbdOptions/Net/tls.
//
// The kernel cannot switch an established connection, and two nodes that disagree cannot connect. A satellite
// therefore keeps each connection as it is, and reports those that differ from the property. This package picks one
// of them per resource and has both nodes close it. When both have done so, it withdraws the request, and they connect
// again in the new way.
//
// Invariants: an established connection is closed only if all others of the resource are in sync, and package risk
// finds that harmless. Only the current request is stored, and it ends when one of its nodes is not online. So after a
// restart or a restore of the database, everything is decided again from the nodes' reports.
package replicationtls

import (
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/feature"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
)

// Feature returns what the feature registers.
func Feature() feature.Feature {
	return feature.Feature{
		Workflows: []operation.Workflow{{Name: "switch TLS", Advance: advance, DependsOnOnline: true, Waits: waits}},
		Alerts:    health.Checks{Resource: checkResource},
	}
}
