package effects

import (
	"sync"

	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/feature"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot"
	"github.com/holdfast-storage/holdfast/internal/controller/operation/runtime"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
)

// Service holds the dependencies of the effects.
type Service struct {
	*runtime.Env
	// failedAt maps the UUID of a resource to the time at which its last automatic snapshot failed.
	failedAt sync.Map
}

// Effects returns what the service registers.
func (s *Service) Effects() feature.Effects {
	return feature.Effects{
		Title:    snapshot.Title,
		Routes:   s.routes(),
		Schedule: s.schedule,
	}
}

func (s *Service) routes() []route.Route {
	return []route.Route{
		route.Fetch("GET /v1/resource-definitions/{resource}/snapshots/{snapshot}/extents/{volume}",
			s.snapshotExtents, route.Spec{
				Access: authz.Readers, Query: "base",
				Summary: "List the allocated or changed ranges of a snapshot's volume.",
			}),
	}
}
