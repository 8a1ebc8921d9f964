package rest

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// takeSnapshots takes the snapshots that a change requested and then runs the rest of the change
// (Request.AfterSnapshots). It continues even if the client disconnects.
func (s *Server) takeSnapshots(
	r *http.Request, req *routes.Request,
) (rcs []v1.ApiCallRc, out engine.Outcome, err error) {
	ctx := context.WithoutCancel(r.Context())
	req.SnapshotResult, err = s.cfg.Snapshots.Take(ctx, req.SnapshotGroup)
	if err == nil && req.AfterSnapshots != nil {
		out, err = s.cfg.Engine.Do(ctx, actor(r), func(tx *model.Tx) error {
			var err error
			if rcs, err = req.AfterSnapshots(tx, req); err != nil {
				return err
			}
			return authorizeChange(r, tx)
		})
	}
	if err == nil {
		return append(append([]v1.ApiCallRc{consistencyRC(req.SnapshotResult)}, rcs...), out.Notes...), out, nil
	}
	s.cfg.Snapshots.Abort(ctx, req.SnapshotGroup, req.Undo)
	return nil, out, err
}

// finish runs the final step of a change once its condition holds. If the request times out first, the
// controller runs the step in the background.
func (s *Server) finish(
	ctx context.Context, r *http.Request, req *routes.Request,
) (rcs []v1.ApiCallRc, out engine.Outcome, err error) {
	if s.cfg.Engine.Await(ctx, req.CanFinish) != nil {
		return []v1.ApiCallRc{{RetCode: v1.WarnNoEffect, Message: "The change is still in progress.",
			Correction: "It continues in the background; see 'resource list'."}}, out, nil
	}
	out, err = s.cfg.Engine.Do(context.WithoutCancel(ctx), actor(r), func(tx *model.Tx) error {
		var err error
		if rcs, err = req.Finish(tx); err != nil {
			return err
		}
		return authorizeChange(r, tx)
	})
	return append(rcs, out.Notes...), out, err
}

// consistencyRC returns a message that states whether all snapshots of a request were taken at the same point
// in time.
func consistencyRC(result routes.SnapshotResult) v1.ApiCallRc {
	rc := v1.ApiCallRc{RetCode: v1.Created, Message: "All volumes were snapshotted at the same point in time."}
	if result.FreezeError != "" {
		rc = v1.ApiCallRc{
			RetCode: v1.MaskWarn,
			Message: "A file system was not frozen, so the snapshot contains only the data that had been synced.",
			Cause:   result.FreezeError,
			Correction: "Take the snapshot again, with a higher Snapshot/MaxPause if the freeze timed out. " +
				"Snapshot/FreezeFileSystem=false disables freezing.",
		}
	}
	if len(result.NotAtomic) > 0 {
		rc = v1.ApiCallRc{
			RetCode: v1.MaskWarn,
			Message: "Parts of the snapshot may be from different points in time: '" + strings.Join(result.NotAtomic,
				"', '") + "' remained writable while it was taken.",
			Cause: "Without the DRBD layer, writes cannot be suspended while the volumes are snapshotted one " +
				"after another.",
			Correction: "If the volumes must be consistent with each other, " +
				"stop the application or freeze its file systems, and take the snapshot again.",
		}
	}
	if result.SuspendedFor > 0 {
		rc.Details = fmt.Sprintf("Writes were suspended for %.1f ms.", float64(result.SuspendedFor.Microseconds())/1000)
	}
	return rc
}
