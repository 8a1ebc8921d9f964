package rest

import (
	"context"
	"net/http"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// closeTimeout is how long a change that was rejected because of an open device waits for the device to be
// closed. A client that unmounts and immediately deletes is faster than the satellite's report of the
// unmount.
const closeTimeout = time.Second

// awaitDeviceClosed reports whether the open device that caused err is reported closed within closeTimeout.
func (s *Server) awaitDeviceClosed(r *http.Request, err error) bool {
	f, ok := apierror.As(err)
	if !ok || f.Code != v1.FailInUse {
		return false
	}
	definition, node := f.Refs["RscDfn"], f.Refs["Node"]
	inUse := func(w *model.World) bool {
		st, ok := w.ResourceStatus.Get(definition, node)
		return ok && st.InUse != nil && *st.InUse
	}
	if definition == "" || node == "" || !inUse(s.cfg.Engine.World()) {
		return false
	}
	// Not every open or close triggers a report, so request a scan.
	s.cfg.Satellites.Rescan(node, definition)
	ctx, cancel := context.WithTimeout(r.Context(), closeTimeout)
	defer cancel()
	return s.cfg.Engine.Await(ctx, func(w *model.World) bool { return !inUse(w) }) == nil
}
