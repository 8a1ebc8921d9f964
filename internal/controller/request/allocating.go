package request

import (
	"context"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// allocationTimeout limits how long a refusal is delayed by volumes that are being created.
const allocationTimeout = 3 * time.Second

// awaitAllocation reports whether a placement that has failed on w is worth repeating, after waiting for that. A node
// reports the free space of a thick pool before the new volume that has taken it, so the volume briefly counts twice.
func (s *Service) awaitAllocation(ctx context.Context, w *model.World, err error) bool {
	f, ok := apierror.As(err)
	if !ok || w == nil || ctx.Err() != nil || f.Code.Number() != v1.FailNotEnoughNodes.Number() {
		return false
	}
	pendingKiB := placement.PendingKiB(w)
	hasChanged := func(now *model.World) bool { return placement.PendingKiB(now) != pendingKiB }
	return pendingKiB > 0 && s.Engine.Await(ctx, hasChanged) == nil
}
