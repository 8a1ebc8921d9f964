// Package effects backs up the database, and fetches the records and plans of the nodes to recover it.
package effects

import (
	"context"
	"io"
	"sync"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/feature"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/recovery"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/controller/operation/runtime"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Service holds the dependencies of the effects.
type Service struct {
	*runtime.Env
	// Compare asks all satellites which steps they would perform to reach the desired state in w.
	Compare func(ctx context.Context, w *model.World) []v1.NodePlan
	// Inventories asks all satellites for their records.
	Inventories func(ctx context.Context) []recovery.Answer
	// Export writes the entire database, and BackupDir is the directory for requested backups. They are nil
	// and empty if the database is not on disk.
	Export    func(ctx context.Context, w io.Writer) error
	BackupDir string
	Automatic AutomaticBackups

	mu sync.Mutex
	// localFailure and remoteFailure are the errors of the last automatic backups.
	localFailure, remoteFailure error
}

// Effects returns what the service registers.
func (s *Service) Effects() feature.Effects {
	return feature.Effects{
		Title:  recovery.Title,
		Routes: s.routes(),
		Timers: []operation.Timer{
			{Name: "backup of the database", Wake: wakeBackups, Run: s.backUpLocally},
			{Name: "backup of the database to its remote", Wake: wakeBackups, Run: s.backUpToRemote},
		},
	}
}

func (s *Service) routes() []route.Route {
	return []route.Route{
		route.Fetch("GET /v1/controller/comparison", s.compare, route.Spec{
			Name: "Controller.Compare", Access: authz.Administrators,
			Summary: "Compare the database with the state of the nodes.",
		}),
		route.Act("PUT /v1/controller/comparison", s.leaveSafeMode, route.Spec{
			Access: authz.Administrators, Mask: v1.MaskControllerConfig | v1.MaskModify,
			Query:   "ignore_unreachable",
			Summary: "Merge the nodes' records and leave safe mode.",
		}),
		route.Act("POST /v1/controller/recovery", s.recoverDatabase, route.Spec{
			Name: "Controller.Recover", Access: authz.Administrators, BodyOptional: true,
			Mask: v1.MaskControllerConfig | v1.MaskModify, Query: "wait",
			Summary: "Rebuild the database from the records on the nodes.",
		}),
		route.Act("POST /v1/controller/backup/db", s.backupDatabase, route.Spec{
			Access: authz.Administrators, Status: 201, BodyOptional: true,
			Mask:    v1.MaskControllerConfig | v1.MaskCreate,
			Summary: "Write a backup of the database on the controller's host.",
		}),
		route.Act("POST /v1/controller/database/export", s.backupDatabase, route.Spec{
			Access: authz.Administrators, Status: 201, BodyOptional: true,
			Mask:    v1.MaskControllerConfig | v1.MaskCreate,
			Summary: "The same as POST /v1/controller/backup/db.",
		}),
	}
}
