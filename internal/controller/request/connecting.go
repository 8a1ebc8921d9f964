package request

import (
	"context"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// connectTimeout is how long a change waits for satellites that are about to come online. After a controller
// start or failover, a satellite with many volumes takes several seconds to send its first report.
const connectTimeout = 15 * time.Second

// failedWhileConnecting reports whether a change was rejected for a lack of online nodes while satellites
// were still connecting.
func failedWhileConnecting(w *model.World, err error) bool {
	f, ok := apierror.As(err)
	if !ok {
		return false
	}
	nodesMissing := f.Code.Number() == v1.FailNotEnoughNodes.Number() || f.Code.Number() == v1.FailNotConnected.Number()
	return nodesMissing && anyConnecting(w)
}

// anyConnecting reports whether a satellite has not been contacted yet, has completed the handshake but has not
// sent its first report, or was disconnected only because the controller briefly lost its lease.
func anyConnecting(w *model.World) bool {
	for n := range w.Nodes.All {
		st, known := w.NodeStatus.Get(n.Name)
		if !n.Type.HasSatellite() || n.Evicted {
			continue
		}
		if !known || st.State == model.ConnConnected || isOfflineForLease(st) {
			return w.ControllerStatus().SafeModeReason == ""
		}
	}
	return false
}

func isOfflineForLease(st *model.NodeStatus) bool {
	return st.State == model.ConnOffline && strings.HasSuffix(st.Reason, engine.ErrLeaseExpired.Error())
}

// awaitConnected waits until no satellite is connecting, for at most connectTimeout.
func (s *Service) awaitConnected(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	// A timeout is ignored here; the retried change reports the nodes that are still offline.
	_ = s.Engine.Await(ctx, func(w *model.World) bool { return !anyConnecting(w) })
}
