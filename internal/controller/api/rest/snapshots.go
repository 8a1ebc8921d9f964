package rest

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// takeSnapshots takes the snapshots that a change has asked for, and makes its second half.
// Once begun it goes on when the client has gone.
func (s *Server) takeSnapshots(r *http.Request, asked *routes.Request) (rcs []v1.ApiCallRc, out engine.Outcome, err error) {
	ctx := context.WithoutCancel(r.Context())
	asked.Taken, err = s.cfg.Snapshots.Take(ctx, asked.TakeSnapshots)
	if err == nil && asked.Then != nil {
		out, err = s.cfg.Engine.Do(ctx, actor(r), func(tx *model.Tx) error {
			var err error
			if rcs, err = asked.Then(tx, asked); err != nil {
				return err
			}
			return mayChange(r, tx)
		})
	}
	if err == nil {
		return append(append([]v1.ApiCallRc{snapshotsTaken(asked.Taken)}, rcs...), out.Notes...), out, nil
	}
	s.cfg.Snapshots.Abort(ctx, asked.TakeSnapshots, asked.Undo)
	return nil, out, err
}

// finish makes the last part of a change once its time has come. Where that takes longer than
// the caller waits, the controller makes it by itself.
func (s *Server) finish(ctx context.Context, r *http.Request, asked *routes.Request) (rcs []v1.ApiCallRc, out engine.Outcome, err error) {
	if s.cfg.Engine.Await(ctx, asked.When) != nil {
		return []v1.ApiCallRc{{RetCode: v1.WarnNoEffect, Message: "The change is still being made.",
			Correction: "It goes on by itself; see 'resource list'."}}, out, nil
	}
	out, err = s.cfg.Engine.Do(context.WithoutCancel(ctx), actor(r), func(tx *model.Tx) error {
		var err error
		if rcs, err = asked.Last(tx); err != nil {
			return err
		}
		return mayChange(r, tx)
	})
	return append(rcs, out.Notes...), out, err
}

// snapshotsTaken tells whether all snapshots of a call were taken at one moment.
func snapshotsTaken(taken routes.Taken) v1.ApiCallRc {
	rc := v1.ApiCallRc{RetCode: v1.Created, Message: "All parts were taken at the same moment."}
	if taken.NotFrozen != "" {
		rc = v1.ApiCallRc{RetCode: v1.MaskWarn, Message: "A file system was not frozen, so the snapshot has only the data that was synced.",
			Cause:      taken.NotFrozen,
			Correction: "Take the snapshot again, with a higher Snapshot/MaxPause if time ran out. Snapshot/FreezeFileSystem=false turns freezing off."}
	}
	if len(taken.Torn) > 0 {
		rc = v1.ApiCallRc{RetCode: v1.MaskWarn, Message: "Parts of the snapshot may be of different moments: '" + strings.Join(taken.Torn, "', '") + "' could be written to meanwhile.",
			Cause:      "Without the layer DRBD nothing holds writes back while one volume is taken after the other.",
			Correction: "Stop what writes, or freeze its file systems, and take the snapshot again if its volumes have to fit each other."}
	}
	if taken.Waited > 0 {
		rc.Details = fmt.Sprintf("Writes waited for %.1f ms.", float64(taken.Waited.Microseconds())/1000)
	}
	return rc
}
