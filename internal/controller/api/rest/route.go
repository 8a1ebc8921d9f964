package rest

import (
	"context"
	"fmt"
	"net/http"
	"net/url"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
)

// handlerFor returns the HTTP handler for a route.
func (s *Server) handlerFor(rt *route.Route) http.HandlerFunc {
	estimate := &sizeEstimate{}
	return func(w http.ResponseWriter, r *http.Request) {
		req, err := s.newRequest(r, rt)
		if err == nil {
			err = s.cfg.Prepare(r.Context(), req)
		}
		if err == nil {
			err = s.dispatch(w, r, req, estimate)
		}
		if err != nil {
			s.failRoute(w, r, rt, err)
		}
	}
}

// dispatch calls the route of a request. It has written the response unless it returns an error.
func (s *Server) dispatch(w http.ResponseWriter, r *http.Request, req *route.Request, estimate *sizeEstimate) error {
	switch rt := req.Route; {
	case rt.Events != nil:
		s.serveEvents(w, r, rt.Events, req)
		return nil
	case rt.Read != nil:
		return s.read(w, r, req, estimate)
	case rt.Write != nil:
		plan, err := s.cfg.Submit(r.Context(), req, rt.Write)
		return s.respondToChange(w, r, req, plan, err)
	default:
		return s.call(w, r, req)
	}
}

func (s *Server) read(w http.ResponseWriter, r *http.Request, req *route.Request, estimate *sizeEstimate) error {
	done, err := reserve(r.Context(), s.limits.lists, estimate.neededBytes(), listBudgetBytes)
	if err != nil {
		return err
	}
	defer done()
	body, err := req.Route.Read(s.cfg.Engine.World(), req)
	if err != nil {
		return err
	}
	estimate.observe(s.write(w, req.Route.Status, body))
	return nil
}

func (s *Server) call(w http.ResponseWriter, r *http.Request, req *route.Request) error {
	body, err := req.Route.Call(r.Context(), req)
	if plan, ok := body.(v1.Plan); ok {
		return s.respondToChange(w, r, req, plan, err)
	}
	if err != nil {
		return err
	}
	if file, ok := body.(route.Download); ok {
		s.sendFile(w, file)
		return nil
	}
	if req.Location != "" {
		w.Header().Set("Location", req.Location)
	}
	s.write(w, req.Route.Status, body)
	return nil
}

// respondToChange writes the plan of a dry run, or the messages of a change. It returns err instead, unless the plan
// has decisions of the placer that may explain it.
func (s *Server) respondToChange(
	w http.ResponseWriter, r *http.Request, req *route.Request, plan v1.Plan, err error,
) error {
	rt := req.Route
	if err != nil && (!req.DryRun || len(plan.Placement) == 0) {
		return err
	}
	if req.DryRun {
		for i, rc := range plan.Messages {
			plan.Messages[i].RetCode = applyMask(rc.RetCode, rt.Mask)
		}
		if err != nil {
			plan.Messages = append(plan.Messages, s.errorRC(r, err, rt.Mask))
		}
		s.write(w, http.StatusOK, plan)
		return nil
	}
	switch rcs := s.completeRCs(rt.Mask, plan.Messages); {
	case v1.HasError(rcs):
		s.write(w, statusOf(rt.Status, rcs), errorBody(r, rcs...))
	case rt.WrapSuccess != nil:
		s.write(w, rt.Status, rt.WrapSuccess(req, rcs))
	default:
		s.write(w, rt.Status, rcs)
	}
	return nil
}

func (s *Server) sendFile(w http.ResponseWriter, file route.Download) {
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Disposition", "attachment; filename="+file.Name)
	w.WriteHeader(http.StatusOK)
	if err := file.Write(w); err != nil {
		s.cfg.Log.Warn("cannot send a file", "path", file.Name, "err", err)
		panic(http.ErrAbortHandler) // a partial file must not look complete
	}
}

// failRoute writes an error in the format that the clients of a route expect.
func (s *Server) failRoute(w http.ResponseWriter, r *http.Request, rt *route.Route, err error) {
	switch {
	case rt.WrapError != nil:
		s.write(w, http.StatusInternalServerError, rt.WrapError(s.errorRC(r, err, rt.Mask)))
	case rt.IsGateway() && !isDryRun(r): // LINSTOR Gateway has no dry runs
		s.failTarget(w, r, err)
	default:
		s.fail(w, r, err, rt.Mask)
	}
}

// Get returns the response of a GET endpoint without wildcards, for a caller in this process.
func (s *Server) Get(ctx context.Context, path string, query url.Values) (any, error) {
	rt, ok := s.routes["GET "+path]
	if !ok {
		return nil, fmt.Errorf("no such endpoint: GET %s", path)
	}
	req := &route.Request{Route: rt, Query: query, Now: s.cfg.Now()}
	if rt.Read != nil {
		return rt.Read(s.cfg.Engine.World(), req)
	}
	return rt.Call(ctx, req)
}
