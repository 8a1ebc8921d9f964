package rest

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/trash"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// occupiedPools returns the pools whose trash has made a change fail.
func occupiedPools(err error) []model.Location {
	if occupied, ok := errors.AsType[*trash.OccupiedError](err); ok {
		return occupied.Pools
	}
	return nil
}

// vacate purges the trash of the pools that a change gives up, unless the change would fail anyway. It waits for
// the node, and returns the notices for the user.
func (s *Server) vacate(
	r *http.Request, pools []model.Location, change func(*model.Tx) error,
) ([]v1.ApiCallRc, error) {
	out, err := s.cfg.Engine.Do(context.WithoutCancel(r.Context()), actor(r), func(tx *model.Tx) error {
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
	ctx, cancel := context.WithTimeout(r.Context(), vacateTimeout)
	defer cancel()
	// After a timeout, the change fails again with its own error.
	_ = s.cfg.Engine.Await(ctx, func(w *model.World) bool { return !trash.IsPurgingOn(w, pools[0].Node) })
	return out.Notes, nil
}

// vacateTimeout applies even to a request that does not wait for the nodes, because it would otherwise fail.
const vacateTimeout = 2 * time.Minute

// withTrashOutcome completes a response with what the nodes have done to the entries that the change has written.
func (s *Server) withTrashOutcome(ctx context.Context, out engine.Outcome, rcs []v1.ApiCallRc) []v1.ApiCallRc {
	for _, id := range slices.Compact(slices.Sorted(slices.Values(out.Touched.Trash))) {
		e, remains := out.World.Trash.Get(id)
		old, existed := out.Base.Trash.Get(id)
		switch {
		case !remains:
		case !existed:
			trash.CorrectNotice(s.cfg.Engine.World(), e, rcs)
		case len(e.Purging) > len(old.Purging):
			rcs = append(rcs, s.awaitPurge(ctx, id)...)
		}
	}
	return rcs
}

// awaitPurge waits for the destruction of an entry's purged disks, and returns a warning for each that remains.
func (s *Server) awaitPurge(ctx context.Context, id string) (out []v1.ApiCallRc) {
	remaining := func(w *model.World) []model.TrashDisk {
		if e, ok := w.Trash.Get(id); ok {
			return e.Purging
		}
		return nil
	}
	// The warnings cover a timeout.
	_ = s.cfg.Engine.Await(ctx, func(w *model.World) bool {
		return !slices.ContainsFunc(remaining(w),
			func(k model.TrashDisk) bool { return trash.PurgeObstacle(w, &k) == "" })
	})
	w := s.cfg.Engine.World()
	for _, k := range remaining(w) {
		out = append(out, v1.ApiCallRc{RetCode: v1.MaskWarn,
			Message:    "The data of resource '" + k.Definition + "' on node '" + k.Node + "' is not destroyed yet.",
			Cause:      cmp.Or(trash.PurgeObstacle(w, &k), "the node is still working on it"),
			Correction: "The node continues automatically as soon as it can."})
	}
	return out
}

// commitVacating commits a change. If the trash of pools that it gives up is in its way, that is purged first.
func (s *Server) commitVacating(r *http.Request, change func(*model.Tx) error) (engine.Outcome, error) {
	detached := context.WithoutCancel(r.Context())
	out, err := s.apply(detached, r, change)
	pools := occupiedPools(err)
	if len(pools) == 0 {
		return out, err
	}
	notices, err := s.vacate(r, pools, change)
	if err != nil {
		return out, err
	}
	out, err = s.apply(detached, r, change)
	out.Notes = slices.Concat(notices, out.Notes)
	return out, err
}

// checkVacating is like commitVacating, but only checks the change. A dry run purges nothing.
func (s *Server) checkVacating(r *http.Request, change func(*model.Tx) error) ([]v1.ApiCallRc, error) {
	_, err := s.cfg.Engine.Preview(actor(r), change)
	pools := occupiedPools(err)
	if len(pools) == 0 {
		return nil, err
	}
	if isDryRun(r) {
		return nil, nil
	}
	notices, err := s.vacate(r, pools, change)
	if err == nil {
		_, err = s.cfg.Engine.Preview(actor(r), change)
	}
	return notices, err
}
