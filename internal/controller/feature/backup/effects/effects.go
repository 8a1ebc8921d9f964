package effects

import (
	"context"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/controller/operation/runtime"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// Service holds the dependencies of the effects.
type Service struct {
	*runtime.Env
	Transfers *Runner
	// OpenRemote opens the object store of a remote.
	OpenRemote func(wire.Remote) (shipping.Store, error)
	// ProbeCluster queries the identity of another cluster and, if needed, its certificate.
	ProbeCluster func(ctx context.Context, other *route.OtherCluster) error
}

// Effects returns what the service registers.
func (s *Service) Effects() feature.Effects {
	return feature.Effects{
		Title: backup.Title,
		Timers: []operation.Timer{
			{Name: "progress of the transfers", Wake: wakeTransfers, Run: s.Transfers.poll},
			{Name: "deletion of released backups", Wake: wakeReleased, Run: s.Transfers.deleteReleased},
			{Name: "check of the backups for the RPO", Wake: wakePresence, Run: s.Transfers.checkPresence},
		},
		Schedule: s.schedule,
	}
}
