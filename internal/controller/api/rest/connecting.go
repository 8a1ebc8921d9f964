package rest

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

// anyConnecting reports whether a satellite has completed the handshake but has not sent its first report, or
// was disconnected only because the controller briefly lost its lease.
func anyConnecting(w *model.World) bool {
	for st := range w.NodeStatus.All {
		if st.State == model.ConnConnected ||
			(st.State == model.ConnOffline && strings.HasSuffix(st.Reason, engine.ErrLeaseExpired.Error())) {
			return w.ControllerStatus().SafeModeReason == ""
		}
	}
	return false
}

// awaitConnected waits until no satellite is connecting, for at most connectTimeout.
func (s *Server) awaitConnected(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	// A timeout is ignored here; the retried change reports the nodes that are still offline.
	_ = s.cfg.Engine.Await(ctx, func(w *model.World) bool { return !anyConnecting(w) })
}
