// Package resource is what a user asks for directly: volumes, their replicas, and the connections between those.
//
// A resource group (resourcegroup) is the template of a resource definition (resourcedefinition), which has the
// volumes. This package has its replicas, which the API calls resources: it creates and deletes them, attaches them to
// nodes and toggles their disks. Package connection has the settings of a pair of nodes or replicas.
//
// An endpoint only stores the first phase of a change. Package lifecycle takes it through the others, and the rules add
// its consequences, such as a tiebreaker. Changes of disks that no user has asked for belong to the feature redundancy.
package resource

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/feature"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/resource/connection"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/resource/lifecycle"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/resource/resourcedefinition"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/resource/resourcegroup"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
)

// Title is the name of the feature in the API reference.
const Title = "Resources"

// Feature returns what the feature registers.
func Feature() feature.Feature {
	return feature.Feature{
		Title: Title,
		Routes: slices.Concat(resourcegroup.Routes(), resourcedefinition.Routes(), routes(), viewRoutes(),
			connection.Routes(), []route.Route{eventRoute()}),
		Workflows: []operation.Workflow{lifecycle.Joining(), lifecycle.Toggling(), lifecycle.InitialSync(),
			lifecycle.Resizing(), lifecycle.Formatting(), lifecycle.Handover()},
		Alerts: health.Checks{Resource: lifecycle.CheckNewVolumes},
	}
}
