package resource

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// activateNow refuses an activation that would be deferred, because the requester expects a device.
func activateNow(tx *model.Tx, res *model.Resource) error {
	if _, b := replica.Activate(tx, res); b != nil {
		return apierror.New(v1.FailInvalidResourceState, "Cannot activate resource '%s' on node '%s' yet.",
			res.Definition, res.Node).Because("%s", b.Cause).Fix("%s", b.Correction).
			Ref("RscDfn", res.Definition).Ref("Node", res.Node)
	}
	return nil
}

// awaitsResync reports whether an activation waits only for another disk to catch up with the lone disk. That is usual
// when a script activates all disks.
func awaitsResync(w *model.World, r *route.Request) bool {
	_, res, err := find(w, r)
	if err != nil {
		return false
	}
	b := replica.ActivationBlocker(w, res)
	return b != nil && b.IsQueued
}
