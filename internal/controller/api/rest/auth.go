package rest

import (
	"context"
	"net/http"

	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
)

// handle registers an endpoint whose handler runs only for authorized callers.
func (s *Server) handle(rt *route.Route, h http.HandlerFunc) {
	s.routes[rt.Pattern] = rt
	s.mux.HandleFunc(rt.Pattern, func(w http.ResponseWriter, r *http.Request) {
		if err := authz.Authorize(caller(r), rt.Rule(), s.groupsInPath(r)...); err != nil {
			s.fail(w, r, err, 0)
			return
		}
		h(w, r)
	})
}

type callerKey struct{}

// caller returns the authenticated sender of a request.
func caller(r *http.Request) authz.Principal {
	who, _ := r.Context().Value(callerKey{}).(authz.Principal)
	return who
}

// authenticate identifies the caller and stores it in the request context. It returns an error if the caller
// cannot be authenticated for the route.
func (s *Server) authenticate(r *http.Request, rt *route.Route) (*http.Request, error) {
	who, err := s.cfg.Authenticator.AuthenticateRoute(r, rt)
	if err != nil {
		return r, err
	}
	return r.WithContext(context.WithValue(r.Context(), callerKey{}, who)), nil
}

// groupsInPath returns the resource groups of the objects in the request path.
func (s *Server) groupsInPath(r *http.Request) []string {
	if g := r.PathValue("resource_group"); g != "" {
		return []string{g}
	}
	if d, ok := s.cfg.Engine.World().Definitions.Get(r.PathValue("resource")); ok {
		return []string{d.Group}
	}
	return nil
}

// actor returns the name of the caller for the journal.
func actor(r *http.Request) string {
	if who := caller(r); who.Name != "" {
		return who.Name + " at " + r.RemoteAddr
	}
	return "rest " + r.RemoteAddr
}
