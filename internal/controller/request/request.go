// Package request carries out a change that a user has asked for. It knows nothing of HTTP, and is the same for all
// endpoints:
//
//  1. The route's function changes a transaction.
//  2. The result is checked, whatever the request names: permissions, quotas and the destruction gate.
//  3. If the change destroys data, the nodes are asked for their present view, and the first steps are repeated.
//  4. The engine commits, and the request waits until the affected nodes have reported.
//
// A dry run ends after the second step, and has the nodes plan the result instead.
//
// Where a function has two contexts, ctx ends with the request, and limited with the time that it waits for nodes.
package request

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	nodeeffects "github.com/holdfast-storage/holdfast/internal/controller/feature/node/effects"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/settings"
	settingseffects "github.com/holdfast-storage/holdfast/internal/controller/feature/settings/effects"
	trasheffects "github.com/holdfast-storage/holdfast/internal/controller/feature/trash/effects"
	"github.com/holdfast-storage/holdfast/internal/controller/operation/runtime"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Service implements runtime.Requests.
type Service struct {
	*runtime.Env
	// These features add to the responses of others.
	Nodes    *nodeeffects.Service
	Settings *settingseffects.Service
	Trash    *trasheffects.Service
}

// Submit checks and commits a change, and waits for the nodes. For a dry run, it returns the plan instead. The plan
// of a failed dry run has the decisions of the placer, which may explain the error.
func (s *Service) Submit(ctx context.Context, r *route.Request, write route.WriteFunc) (v1.Plan, error) {
	if r.DryRun {
		return s.plan(ctx, r, write)
	}
	s.delay(ctx, r)
	rcs, err := s.commit(ctx, r, write)
	return route.Reply(rcs...), err
}

// Preview checks a change, and returns the state after it.
func (s *Service) Preview(r *route.Request, write route.WriteFunc) (*model.World, error) {
	attempt := *r
	tx, err := s.Engine.Preview(r.Actor, func(tx *model.Tx) error {
		if _, err := write(tx, &attempt); err != nil {
			return err
		}
		return authorizeChange(r, tx)
	})
	if err != nil {
		return nil, err
	}
	return tx.World, nil
}

// maxDelay limits the wait for route.Spec.ShouldDelay.
const maxDelay = 10 * time.Second

func (s *Service) delay(ctx context.Context, r *route.Request) {
	if r.Route.ShouldDelay == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, maxDelay)
	defer cancel()
	// After a timeout, the route itself reports the condition.
	_ = s.Engine.Await(ctx, func(w *model.World) bool { return !r.Route.ShouldDelay(w, r) })
}

// commit applies a change and waits for the affected satellites.
func (s *Service) commit(ctx context.Context, r *route.Request, write route.WriteFunc) ([]v1.ApiCallRc, error) {
	limited, cancel := context.WithTimeout(ctx, r.Wait)
	defer cancel()
	var rcs []v1.ApiCallRc
	var applied route.Request
	var failedOn atomic.Pointer[model.World]
	var follower *runtime.Follower
	defer func() { follower.Stop() }()
	change := func(tx *model.Tx) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		attempt := *r
		attempt.Placements, attempt.AwaitNodes, attempt.AwaitPools, attempt.AwaitReplicas = nil, nil, nil, nil
		var err error
		rcs, err = write(tx, &attempt)
		// Free the placer's trace, which is not used here, because the wait may be long.
		attempt.Placements = nil
		applied = attempt
		if err != nil {
			failedOn.Store(tx.Base())
			return err
		}
		if follower.Stop(); attempt.Operation != "" {
			storeWarnings(tx, attempt.Operation, rcs)
			follower = s.Operations.Follow(attempt.Operation)
		}
		return authorizeChange(r, tx)
	}
	apply := func() (engine.Outcome, error) { return s.apply(ctx, r, change) }
	out, err := s.Trash.CommitVacating(ctx, r, change, apply)
	if w := failedOn.Load(); w != nil && failedWhileConnecting(w, err) {
		s.awaitConnected(limited)
		out, err = apply()
	}
	allocating, stopWaiting := context.WithTimeout(limited, allocationTimeout)
	defer stopWaiting()
	for s.awaitAllocation(allocating, failedOn.Load(), err) {
		out, err = apply()
	}
	if err != nil && s.awaitDeviceClosed(ctx, err) {
		out, err = apply()
	}
	if err != nil {
		return nil, err
	}
	rcs = slices.Concat(withOperationRef(rcs, applied.Operation), out.Notes)
	awaitNodes := func(out engine.Outcome) []v1.ApiCallRc {
		if r.Route.NoWait {
			return nil
		}
		// Wait for the changes that rules added as well as for the requested changes.
		return s.waitFor(ctx, limited, r, pendingWorkOf(out.Base, out.World, out.Touched, &applied))
	}
	if applied.Operation != "" {
		more, err := s.awaitOperation(ctx, limited, follower, applied.Operation, out.World, awaitNodes)
		return append(rcs, more...), err
	}
	if r.Route.ChangesFiles {
		rcs = append(rcs, s.Settings.AwaitFile(limited, out, cmp.Or(applied.AwaitFile, settings.FilePath(r)))...)
	}
	rcs = append(rcs, awaitNodes(out)...)
	if err := s.checkOpened(r, out); err != nil {
		return nil, err
	}
	return s.Trash.WithOutcome(limited, out, rcs), nil
}
