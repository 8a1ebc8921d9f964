package request

import (
	"context"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// closeTimeout is how long a change that was rejected because of an open device waits for the device to be
// closed. A client that unmounts and immediately deletes is faster than the satellite's report of the
// unmount.
const closeTimeout = time.Second

// closeReportTimeout is the additional wait for the reports once DRBD has confirmed that the device is closed.
const closeReportTimeout = 30 * time.Second

// awaitDeviceClosed reports whether the open device that caused err is reported closed, by its node and by the
// peers, in time.
func (s *Service) awaitDeviceClosed(ctx context.Context, err error) bool {
	f, ok := apierror.As(err)
	if !ok || f.Code != v1.FailInUse {
		return false
	}
	definition, node := f.Refs["RscDfn"], f.Refs["Node"]
	inUse := func(w *model.World) bool {
		res, ok := w.Resources.Get(definition, node)
		return ok && replica.MayBeInUse(w, res)
	}
	if definition == "" || node == "" {
		return false
	}
	// Not every open or close triggers a report, so request a scan. The peers report the node's role as well.
	for res := range s.World().Resources.Under(definition) {
		s.Satellites.Rescan(res.Node, definition)
	}
	isClosedWithin := func(timeout time.Duration) bool {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return s.Engine.Await(ctx, func(w *model.World) bool { return !inUse(w) }) == nil
	}
	if isClosedWithin(closeTimeout) {
		return true
	}
	// The reports of busy nodes can take much longer, so ask DRBD whether they are worth waiting for.
	nodes := s.Satellites
	state := link.Inspect(ctx, nodes.Peer, nodes.Fence(), definition, []string{node})[node].Response
	return state.Role == drbd.RoleSecondary && !state.Open && isClosedWithin(closeReportTimeout)
}
