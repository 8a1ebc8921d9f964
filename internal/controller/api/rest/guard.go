package rest

import (
	"context"
	"net/http"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/api/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/gateway"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/quota"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// handle registers a call. Nobody comes to it who may not make it.
func (s *Server) handle(pattern string, h http.HandlerFunc) {
	s.calls = append(s.calls, pattern)
	s.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		if err := authz.Judge(caller(r), authz.Meant(pattern, r.URL.Query()), s.groups(r)...); err != nil {
			s.fail(w, r, err, 0)
			return
		}
		h(w, r)
	})
}

// Calls lists the patterns of all calls, such as "GET /v1/nodes".
func (s *Server) Calls() []string { return s.calls }

type callerKey struct{}

// caller is who has sent the request.
func caller(r *http.Request) authz.Who {
	who, _ := r.Context().Value(callerKey{}).(authz.Who)
	return who
}

// admit finds out who calls, and refuses who may not make the call whatever it concerns.
// pattern is empty for what is no call.
func (s *Server) admit(r *http.Request, pattern string) (*http.Request, error) {
	who, err := s.cfg.Door.Admit(r, pattern)
	if err != nil {
		return r, err
	}
	return r.WithContext(context.WithValue(r.Context(), callerKey{}, who)), nil
}

// groups are the resource groups of the objects in the request's path.
func (s *Server) groups(r *http.Request) []string {
	if g := r.PathValue("resource_group"); g != "" {
		return []string{g}
	}
	if d, ok := s.cfg.Engine.World().Definitions.Get(r.PathValue("resource")); ok {
		return []string{d.Group}
	}
	return nil
}

// mayChange looks at what a change has led to: whatever a request names, its caller may
// touch only what is in the caller's resource groups, before and after, and nobody goes beyond
// the quota of a group or undermines a target.
func mayChange(r *http.Request, tx *model.Tx) error {
	var groups []string
	for _, name := range tx.Touched().Definitions {
		for _, w := range []*model.World{tx.Base(), tx.World} {
			if d, ok := w.Definitions.Get(name); ok {
				groups = append(groups, d.Group)
			}
		}
	}
	if err := authz.Judge(caller(r), r.Pattern, groups...); err != nil {
		return err
	}
	if addsFile(r, tx) {
		if err := authz.Judge(caller(r), deployFile); err != nil {
			return err
		}
	}
	if err := gateway.Guard(tx); err != nil {
		return err
	}
	return quota.Check(tx)
}

const deployFile = "POST /v1/resource-definitions/{resource}/files/{file}"

// addsFile tells whether a change deploys an external file, as a property of a definition can. What is
// taken over from a snapshot or from the original of a clone does not count, nor the file of a gateway's target.
func addsFile(r *http.Request, tx *model.Tx) bool {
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
	}
	return false
}

// actor names the caller in the journal.
func actor(r *http.Request) string {
	if who := caller(r); who.Name != "" {
		return who.Name + " at " + r.RemoteAddr
	}
	return "rest " + r.RemoteAddr
}
