// Package authn authenticates API callers by token, client certificate or password, and rejects cross-origin
// requests from untrusted web pages. Package authz decides what a caller may do.
package authn

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/access"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Directory is a user directory, such as an LDAP server, that verifies passwords.
type Directory interface {
	// Authenticate returns the groups of a user. It returns ErrInvalidCredentials if the name or the password
	// is wrong. Any other error means that the credentials could not be checked.
	Authenticate(ctx context.Context, user, password string) (groups []string, err error)
}

// Config configures an Authenticator.
type Config struct {
	Mode authz.Mode
	// Public grants read access to callers without credentials.
	Public bool
	// Origins are the origins of other web pages that may use the API. Hosts are the host names under which
	// browsers may reach this controller.
	Origins, Hosts []string
	// Grants assign roles to users that authenticate with a client certificate or an LDAP password.
	Grants []authz.Grant
	// Directory is nil if password authentication is disabled.
	Directory Directory
	// Log, unless it is nil, gets the failed logins with a password.
	Log *slog.Logger
}

// Authenticator identifies the callers of HTTP requests.
type Authenticator struct {
	cfg     Config
	origins *originGuard
	world   func() *model.World
	now     func() time.Time
}

// New returns an Authenticator. The world function returns the state that contains the valid tokens.
func New(cfg Config, world func() *model.World, now func() time.Time) (*Authenticator, error) {
	guard, err := newOriginGuard(cfg.Origins, cfg.Hosts)
	if err != nil {
		return nil, fmt.Errorf("access.origins: %w", err)
	}
	if cfg.Directory != nil {
		cfg.Directory = newCachingDirectory(cfg.Directory, now)
	}
	return &Authenticator{cfg: cfg, origins: guard, world: world, now: now}, nil
}

// HandleCORS sets the CORS response headers and reports whether the request is a preflight request, which
// needs no further handling.
func (a *Authenticator) HandleCORS(h http.Header, r *http.Request) (preflight bool) {
	a.origins.setCORSHeaders(h, r)
	return isPreflight(r)
}

// Authenticate returns the caller of a request. If credentials are required, an anonymous caller has no role.
// That is not an error, because some endpoints are public. Invalid credentials are an error.
func (a *Authenticator) Authenticate(r *http.Request) (authz.Principal, error) {
	if err := a.origins.check(r); err != nil {
		return authz.Principal{}, err
	}
	who, err := a.identify(r)
	if err != nil {
		return who, err
	}
	if byAddress := a.identifyAddress(r); byAddress.Role > who.Role {
		who = byAddress
	}
	if who.Name == "" {
		who, err = a.anonymous(), a.origins.checkHost(r)
	}
	if a.IsOpen() {
		who.Role, who.Groups = authz.Administrator, nil
	}
	return who, err
}

// AuthenticateRoute is like Authenticate for a specific route. Authentication errors are ignored on public
// routes; on all other routes, an anonymous caller without a role is an error.
func (a *Authenticator) AuthenticateRoute(r *http.Request, rt *route.Route) (authz.Principal, error) {
	if rt.IsMutating() {
		if err := a.origins.checkOrigin(r); err != nil {
			return authz.Principal{}, err
		}
	}
	who, err := a.Authenticate(r)
	switch {
	case rt.Access == authz.Anyone:
		return who, nil
	case err == nil && who.Role == authz.NoRole && who.Name == "":
		return who, authz.Unauthenticated("the request has no credentials")
	}
	return who, err
}

// anonymous returns the principal of a caller without credentials.
func (a *Authenticator) anonymous() authz.Principal {
	if a.cfg.Public {
		return authz.Principal{Role: authz.Reader}
	}
	return authz.Principal{}
}

// IsOpen reports whether authentication and authorization are disabled.
func (a *Authenticator) IsOpen() bool {
	return a.cfg.Mode == authz.Open && !strings.EqualFold(a.world().Props()[access.KeyTokensEnabled], "true")
}

// Challenge sets the WWW-Authenticate headers for an unauthenticated client. A browser that opens a page
// prompts for a password, which may be a token. Requests from scripts within a page do not cause that prompt.
func (a *Authenticator) Challenge(h http.Header, r *http.Request) {
	h.Add("WWW-Authenticate", `Bearer realm="linstor-controller"`)
	if a.cfg.Directory != nil || strings.Contains(r.Header.Get("Accept"), "text/html") {
		h.Add("WWW-Authenticate", `Basic realm="name: token, password: the token itself", charset="UTF-8"`)
	}
}

// identify verifies the credentials of a request. The returned name is empty if there are none.
func (a *Authenticator) identify(r *http.Request) (authz.Principal, error) {
	scheme, text, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if name, ok := certificateName(r); ok {
		who := authz.Resolve(a.cfg.Grants, name, nil)
		if a.cfg.Mode == authz.ByCertificate || !strings.EqualFold(scheme, "bearer") {
			return who, nil
		}
		// Clients that share a certificate can be distinguished by their tokens.
		if bearer, err := a.verifyToken(strings.TrimSpace(text), r.RemoteAddr); err == nil && bearer.Role > who.Role {
			return bearer, nil
		}
		return who, nil
	}
	who, err := authz.Principal{}, error(nil)
	switch {
	case a.cfg.Mode == authz.ByCertificate:
		return who, authz.Unauthenticated("the request has no client certificate")
	case strings.EqualFold(scheme, "bearer"):
		who, err = a.verifyToken(strings.TrimSpace(text), r.RemoteAddr)
	case strings.EqualFold(scheme, "basic") && model.IsToken(password(r)):
		// Browsers can only prompt for a user name and a password.
		who, err = a.verifyToken(password(r), r.RemoteAddr)
	case strings.EqualFold(scheme, "basic") && a.cfg.Directory != nil:
		who, err = a.verifyPassword(r)
	case scheme != "" && !a.IsOpen():
		return who, authz.Unauthenticated("this controller does not support the authentication scheme '" + scheme + "'")
	}
	if err != nil && a.IsOpen() {
		// Clients send their credentials even if the controller does not require any.
		return authz.Principal{}, nil
	}
	return who, err
}

// certificateName returns the subject name of a client certificate that the listener has verified.
func certificateName(r *http.Request) (string, bool) {
	if r.TLS == nil || len(r.TLS.VerifiedChains) == 0 {
		return "", false
	}
	subject := r.TLS.VerifiedChains[0][0].Subject
	if subject.CommonName == "" {
		return subject.String(), true
	}
	return subject.CommonName, true
}

func (a *Authenticator) verifyToken(text, from string) (authz.Principal, error) {
	t, ok := a.world().TokenByHash(model.HashToken(text))
	if !ok || !t.Valid(a.now()) {
		return authz.Principal{}, authz.Unauthenticated("the token is not valid: it was revoked, has expired, " +
			"or belongs to another cluster")
	}
	if t.Address != "" && !sameAddress(t.Address, from) {
		return authz.Principal{}, authz.Unauthenticated("the token may only be used from " + t.Address)
	}
	return principalOf(t)
}

// identifyAddress returns the highest role that the allow-list grants to the address of a request. Browsers are
// excluded, because any web page could make them send requests.
func (a *Authenticator) identifyAddress(r *http.Request) (who authz.Principal) {
	for t := range a.world().Tokens.All {
		isListed := t.Hash == "" && t.Valid(a.now()) && sameAddress(t.Address, r.RemoteAddr)
		if !isListed || isBrowser(r) {
			continue
		}
		if p, err := principalOf(t); err == nil && p.Role > who.Role {
			who = p
		}
	}
	return who
}

func principalOf(t *model.Token) (authz.Principal, error) {
	role, err := authz.ParseRole(t.Role)
	if err != nil {
		return authz.Principal{}, authz.Unauthenticated("the token's role is unknown to this version")
	}
	return authz.Principal{Name: fmt.Sprintf("token %d (%s)", t.ID, t.Description), Role: role, Groups: t.Groups,
		Expires: t.Expires}, nil
}

// sameAddress reports whether from, the remote "IP:port" of a connection, has the IP address want.
func sameAddress(want, from string) bool {
	wantAddr, err := netip.ParseAddr(want)
	remoteAddr, err2 := netip.ParseAddrPort(from)
	return err == nil && err2 == nil && wantAddr.Unmap() == remoteAddr.Addr().Unmap().WithZone("")
}

func password(r *http.Request) string {
	_, p, _ := r.BasicAuth()
	return p
}

func (a *Authenticator) verifyPassword(r *http.Request) (authz.Principal, error) {
	user, password, ok := r.BasicAuth()
	if !ok || user == "" || password == "" {
		return authz.Principal{}, authz.Unauthenticated("the user name or the password is missing")
	}
	groups, err := a.cfg.Directory.Authenticate(r.Context(), user, password)
	if err != nil {
		if a.cfg.Log != nil { // the name is omitted, because users type their password into that field by mistake
			a.cfg.Log.Warn("a login with a password failed", "from", r.RemoteAddr, "err", err)
		}
		return authz.Principal{}, directoryError(err)
	}
	return authz.Resolve(a.cfg.Grants, user, groups), nil
}
