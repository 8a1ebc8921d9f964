// Package effects makes room for a request that gives up a pool with trash, and reports what nodes have purged.
package effects

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/trash"
	"github.com/holdfast-storage/holdfast/internal/controller/operation/runtime"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Service holds the dependencies of the effects.
type Service struct {
	*runtime.Env
}

// occupiedPools returns the pools whose trash has made a change fail.
func occupiedPools(err error) []model.Location {
	if occupied, ok := errors.AsType[*trash.OccupiedError](err); ok {
		return occupied.Pools
	}
	return nil
}

// vacate purges the trash of the pools that a change gives up, unless the change would fail anyway. It waits for
// the node, and returns the notices for the user.
func (s *Service) vacate(
	ctx context.Context, r *route.Request, pools []model.Location, change func(*model.Tx) error,
) ([]v1.ApiCallRc, error) {
	out, err := s.Engine.Do(context.WithoutCancel(ctx), r.Actor, func(tx *model.Tx) error {
		trial := tx.Trial()
		trash.AssumePurged(trial, pools)
		if err := change(trial); err != nil {
			return err
		}
		for _, at := range pools {
			trash.PurgeIn(tx, at)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, vacateTimeout)
	defer cancel()
	// After a timeout, the change fails again with its own error.
	_ = s.Engine.Await(ctx, func(w *model.World) bool { return !trash.IsPurgingOn(w, pools[0].Node) })
	return out.Notes, nil
}

// vacateTimeout applies even to a request that does not wait for the nodes, because it would otherwise fail.
const vacateTimeout = 2 * time.Minute

// WithOutcome completes a response with what the nodes have done to the entries that the change has written.
func (s *Service) WithOutcome(ctx context.Context, out engine.Outcome, rcs []v1.ApiCallRc) []v1.ApiCallRc {
	for _, id := range slices.Compact(slices.Sorted(slices.Values(out.Touched.Trash))) {
		e, remains := out.World.Trash.Get(id)
		old, existed := out.Base.Trash.Get(id)
		switch {
		case !remains: // purged meanwhile
		case !existed:
			trash.CorrectNotice(s.World(), e, rcs)
		case len(e.Purging) > len(old.Purging):
			rcs = append(rcs, s.awaitPurge(ctx, id)...)
		}
	}
	return rcs
}

// awaitPurge waits for the destruction of an entry's purged disks, and returns a warning for each that remains.
func (s *Service) awaitPurge(ctx context.Context, id string) (out []v1.ApiCallRc) {
	remaining := func(w *model.World) []model.TrashDisk {
		if e, ok := w.Trash.Get(id); ok {
			return e.Purging
		}
		return nil
	}
	// The warnings cover a timeout.
	_ = s.Engine.Await(ctx, func(w *model.World) bool {
		return !slices.ContainsFunc(remaining(w),
			func(k model.TrashDisk) bool { return trash.PurgeObstacle(w, &k) == "" })
	})
	w := s.World()
	for _, k := range remaining(w) {
		out = append(out, v1.ApiCallRc{RetCode: v1.MaskWarn,
			Message:    "The data of resource '" + k.Definition + "' on node '" + k.Node + "' is not destroyed yet.",
			Cause:      cmp.Or(trash.PurgeObstacle(w, &k), "the node is still working on it"),
			Correction: "The node continues automatically as soon as it can."})
	}
	return out
}

// CommitVacating commits a change with apply. If the trash of pools that it gives up is in its way, that is purged
// first.
func (s *Service) CommitVacating(
	ctx context.Context, r *route.Request, change func(*model.Tx) error, apply func() (engine.Outcome, error),
) (engine.Outcome, error) {
	out, err := apply()
	pools := occupiedPools(err)
	if len(pools) == 0 {
		return out, err
	}
	notices, err := s.vacate(ctx, r, pools, change)
	if err != nil {
		return out, err
	}
	out, err = apply()
	out.Notes = slices.Concat(notices, out.Notes)
	return out, err
}

// CheckVacating is like CommitVacating, but only checks the change. A dry run purges nothing.
func (s *Service) CheckVacating(
	ctx context.Context, r *route.Request, change func(*model.Tx) error,
) ([]v1.ApiCallRc, error) {
	_, err := s.Engine.Preview(r.Actor, change)
	pools := occupiedPools(err)
	if len(pools) == 0 {
		return nil, err
	}
	if r.DryRun {
		return nil, nil
	}
	notices, err := s.vacate(ctx, r, pools, change)
	if err == nil {
		_, err = s.Engine.Preview(r.Actor, change)
	}
	return notices, err
}

// PreviewVacated previews a change as if the trash in its way had been purged.
func (s *Service) PreviewVacated(r *route.Request, change func(*model.Tx) error) (*model.Tx, error) {
	tx, err := s.Engine.Preview(r.Actor, change)
	pools := occupiedPools(err)
	if len(pools) == 0 {
		return tx, err
	}
	return s.Engine.Preview(r.Actor, func(tx *model.Tx) error {
		trash.AssumePurged(tx, pools)
		return change(tx)
	})
}
