package rest

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/operation/runtime"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// handlerFor returns the HTTP handler for a route.
func (s *Server) handlerFor(rt route.Route) http.HandlerFunc {
	if rt.Success == 0 {
		rt.Success = http.StatusOK
	}
	// Clients send an empty body for a modification without changes.
	rt.BodyOptional = rt.BodyOptional || rt.Method == http.MethodPut
	if rt.Read != nil {
		estimate := &sizeEstimate{}
		return func(w http.ResponseWriter, r *http.Request) { s.read(w, r, rt, estimate) }
	}
	return func(w http.ResponseWriter, r *http.Request) { s.mutate(w, r, rt) }
}

func (s *Server) read(w http.ResponseWriter, r *http.Request, rt route.Route, estimate *sizeEstimate) {
	req := newRequest(r, rt.Path)
	req.Now, req.Progress, req.Monitor = s.cfg.Now(), s.cfg.Progress, s.cfg.Monitor
	if rt.Body != nil {
		req.Body = rt.Body()
		if err := decodeRoute(r, rt, req.Body); err != nil {
			s.failRoute(w, r, rt, err)
			return
		}
	}
	if err := s.prepareRemote(r, rt, req); err != nil {
		s.failRoute(w, r, rt, err)
		return
	}
	done, err := reserve(r.Context(), s.limits.lists, estimate.neededBytes(), listBudgetBytes)
	if err != nil {
		s.failRoute(w, r, rt, err)
		return
	}
	defer done()
	body, err := rt.Read(s.cfg.Engine.World(), req)
	if err != nil {
		s.failRoute(w, r, rt, err)
		return
	}
	estimate.observe(s.write(w, rt.Success, body))
}

// withUnsupportedWarnings returns a route that also warns about request fields that have no effect.
func withUnsupportedWarnings(rt route.Route) route.Route {
	write := rt.Write
	rt.Write = func(tx *model.Tx, req *route.Request) ([]v1.ApiCallRc, error) {
		rcs, err := write(tx, req)
		return append(rcs, route.UnsupportedFieldWarnings(req.Body)...), err
	}
	return rt
}

func (s *Server) mutate(w http.ResponseWriter, r *http.Request, rt route.Route) {
	req := newRequest(r, rt.Path)
	if rt.Body != nil {
		req.Body = rt.Body()
		if err := decodeRoute(r, rt, req.Body); err != nil {
			s.failRoute(w, r, rt, err)
			return
		}
	}
	rt = withUnsupportedWarnings(rt)
	if err := s.prepareRemote(r, rt, req); err != nil {
		s.failRoute(w, r, rt, err)
		return
	}
	if isDryRun(r) {
		s.preview(w, r, rt, req)
		return
	}
	s.delay(r.Context(), rt, req)
	rcs, err := s.commit(r, rt, req)
	if err != nil {
		s.failRoute(w, r, rt, err)
		return
	}
	if v1.HasError(rcs) {
		s.write(w, statusOf(rt.Success, rcs), errorBody(r, s.completeRCs(rt.Mask, rcs)...))
		return
	}
	if rt.WrapSuccess != nil {
		s.write(w, rt.Success, rt.WrapSuccess(req, s.completeRCs(rt.Mask, rcs)))
		return
	}
	s.respondRCs(w, rt.Success, rt.Mask, rcs)
}

// maxDelay limits the wait for routes.Route.ShouldDelay.
const maxDelay = 10 * time.Second

func (s *Server) delay(ctx context.Context, rt route.Route, req *route.Request) {
	if rt.ShouldDelay == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, maxDelay)
	defer cancel()
	// After a timeout, the route itself reports the condition.
	_ = s.cfg.Engine.Await(ctx, func(w *model.World) bool { return !rt.ShouldDelay(w, req) })
}

// failRoute writes an error in the format that the clients of a route expect.
func (s *Server) failRoute(w http.ResponseWriter, r *http.Request, rt route.Route, err error) {
	if rt.WrapError == nil {
		s.fail(w, r, err, rt.Mask)
		return
	}
	s.write(w, http.StatusInternalServerError, rt.WrapError(s.errorRC(r, err, rt.Mask)))
}

// isDryRun reports whether the caller wants only a plan. An unrecognized value counts as true, so that a typo
// never applies a change.
func isDryRun(r *http.Request) bool {
	q := r.URL.Query()
	switch strings.ToLower(q.Get("dry_run")) {
	case "false", "0", "no":
		return false
	}
	return q.Has("dry_run")
}

// commit applies a change and waits for the affected satellites.
func (s *Server) commit(r *http.Request, rt route.Route, req *route.Request) ([]v1.ApiCallRc, error) {
	ctx, cancel, err := s.waitContext(r)
	if err != nil {
		return nil, err
	}
	defer cancel()
	var rcs []v1.ApiCallRc
	var applied route.Request
	var satellitesConnecting atomic.Bool
	var follower *runtime.Follower
	defer func() { follower.Stop() }()
	change := func(tx *model.Tx) error {
		if err := r.Context().Err(); err != nil {
			return err
		}
		attempt := *req
		attempt.Placements, attempt.AwaitNodes, attempt.AwaitPools, attempt.AwaitReplicas = nil, nil, nil, nil
		var err error
		rcs, err = rt.Write(tx, &attempt)
		// Free the placer's trace, which is not used here, because the wait may be long.
		attempt.Placements = nil
		applied = attempt
		if err != nil {
			satellitesConnecting.Store(failedWhileConnecting(tx.Base(), err))
			return err
		}
		if follower.Stop(); attempt.Operation != "" {
			storeWarnings(tx, attempt.Operation, rcs)
			follower = s.cfg.Operations.Follow(attempt.Operation)
		}
		return authorizeChange(r, tx)
	}
	// Once a change has run, wait for its result even if the client has disconnected, because it writes to the
	// variables above.
	detached := context.WithoutCancel(r.Context())
	out, err := s.commitVacating(r, change)
	if err != nil && satellitesConnecting.Load() {
		s.awaitConnected(ctx)
		out, err = s.apply(detached, r, change)
	}
	if err != nil && s.awaitDeviceClosed(r, err) {
		out, err = s.apply(detached, r, change)
	}
	if err != nil {
		return nil, err
	}
	rcs = slices.Concat(withOperationRef(rcs, applied.Operation), out.Notes)
	awaitNodes := func(out engine.Outcome) []v1.ApiCallRc {
		if rt.NoWait {
			return nil
		}
		// Wait for the changes that rules added as well as for the requested changes.
		return s.waitFor(ctx, r, pendingWorkOf(out.Base, out.World, out.Touched, &applied))
	}
	if applied.Operation != "" {
		more, err := s.awaitOperation(ctx, r, follower, applied.Operation, out.World, awaitNodes)
		return append(rcs, more...), err
	}
	if rt.ChangesFiles {
		rcs = append(rcs, s.awaitFile(ctx, out, filePath(r))...)
	}
	return s.withTrashOutcome(ctx, out, append(rcs, awaitNodes(out)...)), nil
}
