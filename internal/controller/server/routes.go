// Package server lists the routes of all API objects. To add an object, create a subpackage of routes and add it
// here.
package server

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/feature/access"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/remote"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/schedule"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/gateway"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/node"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/node/storagepool"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/redundancy"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/resource"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/resource/connection"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/resource/resourcedefinition"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/resource/resourcegroup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/scrub"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/settings"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/trash"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/controller/status"
)

// PureRoutes returns every endpoint that is a pure function of the state.
func PureRoutes() []route.Route {
	return slices.Concat(
		node.Routes(),
		node.MaintenanceRoutes(),
		storagepool.Routes(),
		resourcegroup.Routes(),
		resourcedefinition.Routes(),
		resource.Routes(),
		connection.Routes(),
		settings.PropertyRoutes(),
		access.PassphraseRoutes(),
		snapshot.Routes(),
		settings.StoreRoutes(),
		settings.FileRoutes(),
		remote.Routes(),
		backup.Routes(),
		schedule.Routes(),
		status.Routes(),
		scrub.Routes(),
		redundancy.FailureRoutes(),
		monitoring.Routes(),
		trash.Routes(gateway.Restore),
		storagepool.MoveRoutes(),
		access.TokenRoutes(),
		resource.ViewRoutes(),
	)
}
