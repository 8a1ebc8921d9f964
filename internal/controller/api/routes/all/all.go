// Package all lists the routes of all API objects. To add an object, create a subpackage of routes and add it
// here.
package all

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/backup"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/connection"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/controller"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/encryption"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/extfile"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/failure"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/gateway"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/keyvalue"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/monitoring"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/node"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/operation"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/remote"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/resource"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/resourcedefinition"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/resourcegroup"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/schedule"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/scrub"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/snapshot"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/storagepool"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/token"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/view"
)

// Routes returns every endpoint that is a pure function of the state.
func Routes() []routes.Route {
	return slices.Concat(
		node.Routes(),
		node.MaintenanceRoutes(),
		storagepool.Routes(),
		resourcegroup.Routes(),
		resourcedefinition.Routes(),
		resource.Routes(),
		connection.Routes(),
		controller.Routes(),
		encryption.Routes(),
		snapshot.Routes(),
		keyvalue.Routes(),
		extfile.Routes(),
		remote.Routes(),
		backup.Routes(),
		schedule.Routes(),
		operation.Routes(),
		scrub.Routes(),
		failure.Routes(),
		monitoring.Routes(),
		resourcedefinition.TrashRoutes(gateway.Restore),
		storagepool.MoveRoutes(),
		token.Routes(),
		view.Routes(),
	)
}
