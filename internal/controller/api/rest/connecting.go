package rest

import (
	"context"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// connectPatience is how long a change waits for satellites that are about to be online. After a start or
// a takeover of the controller, a satellite with many volumes takes seconds for its first report.
const connectPatience = 15 * time.Second

// tooEarly tells whether a change was refused for lack of nodes while satellites were still connecting.
func tooEarly(w *model.World, err error) bool {
	f, ok := apierror.As(err)
	return ok && (f.Code.Number() == v1.FailNotEnoughNodes.Number() || f.Code.Number() == v1.FailNotConnected.Number()) && connecting(w)
}

// connecting tells whether a satellite has greeted the controller and has not reported yet, or was
// let go only because the controller had no lease for a moment.
func connecting(w *model.World) bool {
	for st := range w.NodeStatus.All {
		if st.State == model.ConnConnected || st.State == model.ConnOffline && strings.HasSuffix(st.Reason, engine.ErrLeaseExpired.Error()) {
			return w.ControllerStatus().SafeModeReason == ""
		}
	}
	return false
}

// awaitConnected waits until no satellite is connecting, or for connectPatience.
func (s *Server) awaitConnected(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, connectPatience)
	defer cancel()
	_ = s.cfg.Engine.Await(ctx, func(w *model.World) bool { return !connecting(w) }) // the second try names who is still missing
}
