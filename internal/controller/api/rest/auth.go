package rest

import (
	"cmp"
	"context"
	"net/http"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/destruction"
	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/core/netoptions"
	"github.com/holdfast-storage/holdfast/internal/controller/core/quota"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/gateway"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// handle registers an endpoint whose handler runs only for authorized callers.
func (s *Server) handle(pattern string, h http.HandlerFunc) {
	s.endpoints = append(s.endpoints, pattern)
	s.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		if err := authz.Authorize(caller(r), authz.EffectiveRoute(pattern, r.URL.Query()),
			s.groupsInPath(r)...); err != nil {
			s.fail(w, r, err, 0)
			return
		}
		h(w, r)
	})
}

// Endpoints returns the patterns of all endpoints, such as "GET /v1/nodes".
func (s *Server) Endpoints() []string { return s.endpoints }

type callerKey struct{}

// caller returns the authenticated sender of a request.
func caller(r *http.Request) authz.Principal {
	who, _ := r.Context().Value(callerKey{}).(authz.Principal)
	return who
}

// authenticate identifies the caller and stores it in the request context. It returns an error if the caller
// cannot be authenticated for the route. The pattern is empty if the request matches no endpoint.
func (s *Server) authenticate(r *http.Request, pattern string) (*http.Request, error) {
	who, err := s.cfg.Authenticator.AuthenticateRoute(r, pattern)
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

// authorizeChange validates the result of a transaction. Regardless of what the request names, every changed
// object must be in the caller's resource groups both before and after the change. In addition, no caller may
// exceed the quota of a group or break a gateway target.
func authorizeChange(r *http.Request, tx *model.Tx) error {
	var groups []string
	for _, name := range tx.Touched().Definitions {
		for _, w := range []*model.World{tx.Base(), tx.World} {
			if d, ok := w.Definitions.Get(name); ok {
				groups = append(groups, d.Group)
			}
		}
	}
	if err := authz.Authorize(caller(r), r.Pattern, groups...); err != nil {
		return err
	}
	if changesExternalFile(r, tx) || quota.IsChanged(tx, r.PathValue("resource_group")) {
		if err := authz.Authorize(caller(r), administratorRoute); err != nil {
			return err
		}
	}
	if caller(r).IsLimited() {
		if err := cmp.Or(drbdalloc.CheckPortsInRange(tx), destruction.CheckTenant(tx)); err != nil {
			return err
		}
	}
	if err := netoptions.CheckActivityLogs(tx); err != nil {
		return err
	}
	if strings.HasPrefix(r.URL.Path, "/v1/nodes/") {
		// Replicas that replace those of a node must not be blocked by the quota of a tenant.
		return cmp.Or(destruction.Approve(tx), gateway.CheckChange(tx))
	}
	return ValidateChange(tx)
}

// ValidateChange rejects a transaction that fails the destruction gate, breaks a gateway target or exceeds the
// quota of a group.
func ValidateChange(tx *model.Tx) error {
	if err := cmp.Or(destruction.Approve(tx), gateway.CheckChange(tx)); err != nil {
		return err
	}
	return quota.Check(tx)
}

// administratorRoute stands for the changes that only administrators may make.
const administratorRoute = "POST /v1/resource-definitions/{resource}/files/{file}"

// changesExternalFile reports whether a change deploys or removes an external file through a property of a resource
// definition. Properties inherited from a snapshot or a clone source do not count, nor does the file of a gateway
// target, nor the deletion of the definition.
func changesExternalFile(r *http.Request, tx *model.Tx) bool {
	if r.PathValue("snapshot") != "" || strings.HasPrefix(r.URL.Path, "/api/v2/") {
		return false
	}
	props := func(w *model.World, definition string) map[string]string {
		if d, ok := w.Definitions.Get(definition); ok {
			return d.Props
		}
		return nil
	}
	original := props(tx.Base(), r.PathValue("resource"))
	for _, name := range tx.Touched().Definitions {
		for key, value := range props(tx.World, name) {
			if strings.HasPrefix(key, "files/") && value != original[key] && value != props(tx.Base(), name)[key] {
				return true
			}
		}
		d, exists := tx.Definitions.Get(name)
		for key := range props(tx.Base(), name) {
			if exists && strings.HasPrefix(key, "files/") && d.Props[key] == "" {
				return true
			}
		}
	}
	return false
}

// actor returns the name of the caller for the journal.
func actor(r *http.Request) string {
	if who := caller(r); who.Name != "" {
		return who.Name + " at " + r.RemoteAddr
	}
	return "rest " + r.RemoteAddr
}
