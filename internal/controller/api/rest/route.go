package rest

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// route makes a handler of a pure route.
func (s *Server) route(rt routes.Route) http.HandlerFunc {
	if rt.Success == 0 {
		rt.Success = http.StatusOK
	}
	// Clients modify by nothing with an empty body.
	rt.Optional = rt.Optional || rt.Method == http.MethodPut
	if rt.Read != nil {
		seen := &listing{}
		return func(w http.ResponseWriter, r *http.Request) { s.read(w, r, rt, seen) }
	}
	return func(w http.ResponseWriter, r *http.Request) { s.mutate(w, r, rt) }
}

func (s *Server) read(w http.ResponseWriter, r *http.Request, rt routes.Route, seen *listing) {
	req := request(r, rt.Path)
	req.Now = s.cfg.Now()
	if rt.Body != nil {
		req.Body = rt.Body()
		if err := decode(r, req.Body, rt.Optional); err != nil {
			s.failed(w, r, rt, err)
			return
		}
	}
	if err := s.reach(r, rt, req); err != nil {
		s.failed(w, r, rt, err)
		return
	}
	done, err := share(r.Context(), s.bounds.listings, seen.weight(), listingsBytes)
	if err != nil {
		s.failed(w, r, rt, err)
		return
	}
	defer done()
	body, err := rt.Read(s.cfg.Engine.World(), req)
	if err != nil {
		s.failed(w, r, rt, err)
		return
	}
	seen.saw(s.write(w, rt.Success, body))
}

// warningOfUnsupported returns a route that also warns of the request's fields that have no effect.
func warningOfUnsupported(rt routes.Route) routes.Route {
	write := rt.Write
	rt.Write = func(tx *model.Tx, req *routes.Request) ([]v1.ApiCallRc, error) {
		rcs, err := write(tx, req)
		return append(rcs, routes.Unsupported(req.Body)...), err
	}
	return rt
}

func (s *Server) mutate(w http.ResponseWriter, r *http.Request, rt routes.Route) {
	req := request(r, rt.Path)
	if rt.Body != nil {
		req.Body = rt.Body()
		if err := decode(r, req.Body, rt.Optional); err != nil {
			s.failed(w, r, rt, err)
			return
		}
	}
	rt = warningOfUnsupported(rt)
	if err := s.reach(r, rt, req); err != nil {
		s.failed(w, r, rt, err)
		return
	}
	if dryRun(r) {
		s.preview(w, r, rt, req)
		return
	}
	if err := s.checkUnused(r, rt, *req); err != nil {
		s.failed(w, r, rt, err)
		return
	}
	rcs, err := s.commit(r, rt, req)
	if err != nil {
		s.failed(w, r, rt, err)
		return
	}
	if rt.Answer != nil && !v1.HasError(rcs) {
		s.write(w, rt.Success, rt.Answer(req, s.stamped(rt.Mask, rcs)))
		return
	}
	s.answer(w, rt.Success, rt.Mask, rcs)
}

// failed writes an error as the callers of a route expect it.
func (s *Server) failed(w http.ResponseWriter, r *http.Request, rt routes.Route, err error) {
	if rt.Failed == nil {
		s.fail(w, r, err, rt.Mask)
		return
	}
	s.write(w, http.StatusInternalServerError, rt.Failed(s.entry(r, err, rt.Mask)))
}

// dryRun tells whether the caller only wants to see what would be done. What is
// spelt unexpectedly counts as yes: it must not be done by mistake.
func dryRun(r *http.Request) bool {
	q := r.URL.Query()
	switch strings.ToLower(q.Get("dry_run")) {
	case "false", "0", "no":
		return false
	}
	return q.Has("dry_run")
}

// commit makes the change and waits for the satellites concerned.
func (s *Server) commit(r *http.Request, rt routes.Route, req *routes.Request) ([]v1.ApiCallRc, error) {
	ctx, cancel, err := s.patience(r)
	if err != nil {
		return nil, err
	}
	defer cancel()
	var rcs []v1.ApiCallRc
	var asked routes.Request
	var early atomic.Bool
	change := func(tx *model.Tx) error {
		if err := r.Context().Err(); err != nil {
			return err
		}
		fresh := *req
		fresh.Placements, fresh.AwaitNodes, fresh.AwaitPools, fresh.AwaitReplicas = nil, nil, nil, nil
		fresh.Then, fresh.Undo, fresh.When, fresh.Last = nil, nil, nil, nil
		var err error
		rcs, err = rt.Write(tx, &fresh)
		// Nobody reads the placer's words here, and waiting may take long.
		fresh.Placements = nil
		asked = fresh
		if err != nil {
			early.Store(tooEarly(tx.Base(), err))
			return err
		}
		return mayChange(r, tx)
	}
	// Once a change has run, its result is awaited even if the client has disconnected: snapshots that
	// it has ordered must be taken or aborted.
	detached := context.WithoutCancel(r.Context())
	out, err := s.cfg.Engine.Do(detached, actor(r), change)
	if err != nil && early.Load() {
		s.awaitConnected(ctx)
		out, err = s.cfg.Engine.Do(detached, actor(r), change)
	}
	if err != nil && s.justClosed(r, err) {
		out, err = s.cfg.Engine.Do(detached, actor(r), change)
	}
	if engine.MayBeStored(err) && asked.TakeSnapshots != "" {
		s.cfg.Snapshots.Abort(detached, asked.TakeSnapshots, asked.Undo)
	}
	if err != nil {
		return nil, err
	}
	rcs = append(rcs, out.Notes...)
	if asked.TakeSnapshots != "" {
		more, then, err := s.takeSnapshots(r, &asked)
		if err != nil || asked.Then == nil {
			return append(rcs, more...), err
		}
		rcs, out = append(rcs, more...), then
	}
	if asked.Last != nil {
		more, then, err := s.finish(ctx, r, &asked)
		rcs, out = append(rcs, more...), then
		if err != nil {
			return nil, err
		}
	}
	if rt.Files {
		rcs = append(rcs, s.filesTold(r)...)
	}
	if rt.NoWait {
		return rcs, nil
	}
	// What rules have added is waited for like what was asked for.
	return append(rcs, s.wait(ctx, concern(out.Base, out.World, out.Touched, &asked))...), nil
}
