package rest

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// openRequests holds the running requests, so that they end when their credentials stop being valid.
type openRequests struct {
	mu     sync.Mutex
	checks map[*http.Request]func()
}

// onChange runs in the engine's writer, so the requests have ended before a revocation is confirmed.
func (o *openRequests) onChange(_, _ *model.World, t model.Touched) {
	if !t.Credentials && !t.All {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, check := range o.checks {
		check()
	}
}

// endOnRevocation returns a copy of an authenticated request whose context is canceled when its token is revoked,
// is disabled or expires. LDAP passwords are not verified again. The caller must call stop.
func (s *Server) endOnRevocation(r *http.Request, rt *route.Route) (_ *http.Request, stop func()) {
	who := caller(r)
	_, password, basic := r.BasicAuth()
	isLDAPUser := basic && !model.IsToken(password)
	// The anonymous request that enables authentication must not end itself.
	isAnonymousChange := who.Name == "" && r.Method != http.MethodGet
	if isLDAPUser || isAnonymousChange {
		return r, func() {}
	}
	ctx, cancel := context.WithCancelCause(r.Context())
	end := func() { cancel(authz.Unauthenticated("the credentials became invalid while the request was running")) }
	check := func() {
		if now, err := s.cfg.Authenticator.AuthenticateRoute(r, rt); err != nil || now.Role < who.Role {
			end()
		}
	}
	s.open.mu.Lock()
	s.open.checks[r] = check
	s.open.mu.Unlock()
	check() // the revocation may have preceded the registration
	stopTimer := func() bool { return false }
	if who.Expires != nil {
		stopTimer = time.AfterFunc(who.Expires.Sub(s.cfg.Now()), end).Stop
	}
	return r.WithContext(ctx), func() {
		stopTimer()
		cancel(nil)
		s.open.mu.Lock()
		defer s.open.mu.Unlock()
		delete(s.open.checks, r)
	}
}

// withRevocationCause replaces the error of a request that endOnRevocation has canceled with the reason.
func withRevocationCause(r *http.Request, err error) error {
	if f, ok := apierror.As(context.Cause(r.Context())); ok && errors.Is(err, context.Canceled) {
		return f
	}
	return err
}
