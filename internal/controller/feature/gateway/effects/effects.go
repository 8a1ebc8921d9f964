// Package effects has the nodes check a change of a gateway target, waits until it is served, and passes commands
// to the promoters of highly available services.
package effects

import (
	"context"
	"errors"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/feature"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/gateway"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/controller/operation/runtime"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Service holds the dependencies of the effects.
type Service struct {
	*runtime.Env
}

// Effects returns what the service registers.
func (s *Service) Effects() feature.Effects {
	return feature.Effects{
		Title:  gateway.Title,
		Routes: append(s.routes(), s.targetRoutes()...),
		Timers: []operation.Timer{{Name: "update of the gateway targets", Wake: wakeTargets, Run: s.updateTargets}},
	}
}

func (s *Service) routes() []route.Route {
	return []route.Route{
		route.Fetch("GET /api/v2/health", s.gatewayHealth, route.Spec{
			Access:  authz.Readers,
			Summary: "Get the kinds of targets that each node can serve.",
		}),
		route.Act("POST /v1/nodes/exec/drbd-reactorctl/{verb}", s.runReactorCommand, route.Spec{
			Access: authz.Administrators, Request: "ReactorExecRequest|ReactorPluginRequest",
			Response: "[]ReactorExecResponse",
			Summary:  "Show or control highly available services on nodes.",
		}),
	}
}

func wakeTargets(c operation.Change) time.Duration {
	for t := range c.New.Targets.All {
		if t.Deleting != nil || !gateway.IsReady(t) {
			return operation.Promptly
		}
	}
	return operation.Never
}

// updateTargets records which volumes of the gateway targets are ready. It deletes the resource of a deleted
// target once all reachable nodes have stopped its services and no node uses it.
func (s *Service) updateTargets(ctx context.Context, tick operation.Tick) (_ time.Duration, errs error) {
	for listed := range tick.World.Targets.All {
		if listed.Deleting == nil && gateway.IsReady(listed) {
			continue
		}
		_, err := s.Engine.DoIfChanges(ctx, "gateway", func(tx *model.Tx) error {
			switch t, exists := tx.Targets.Get(string(listed.Kind), listed.ID); {
			case !exists: // it has been deleted in the meantime
			case t.Deleting == nil:
				gateway.MarkReady(tx, t)
			case gateway.IsStopped(tx.World, t):
				return gateway.FinishDelete(tx, t)
			}
			return nil
		})
		errs = errors.Join(errs, err)
	}
	return 0, errs
}
