// Package authn knows who calls: by a token, a certificate, a password, or not at all. It
// keeps web pages of strangers out, too. What somebody may do is decided by package access.
package authn

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/api/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/token"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Directory knows people by their passwords, such as LDAP does.
type Directory interface {
	// SignIn gives the groups that somebody is in. With ErrRefused the name or the password
	// is wrong; another error means that the directory could not tell.
	SignIn(ctx context.Context, user, password string) (groups []string, err error)
}

// Config is what a door needs to know.
type Config struct {
	Mode authz.Mode
	// Public lets callers without credentials read.
	Public bool
	// Origins are those of foreign web pages that may use the API, Hosts the names by which
	// browsers may call this controller.
	Origins, Hosts []string
	// Grants are the roles of people with a certificate or in the directory.
	Grants []authz.Grant
	// Directory is nil where nobody signs in by password.
	Directory Directory
}

// Door lets callers in.
type Door struct {
	cfg   Config
	pages *pages
	world func() *model.World
	now   func() time.Time
}

// New makes a door; world is the state whose tokens count.
func New(cfg Config, world func() *model.World, now func() time.Time) (*Door, error) {
	p, err := newPages(cfg.Origins, cfg.Hosts)
	if err != nil {
		return nil, fmt.Errorf("access.origins: %w", err)
	}
	if cfg.Directory != nil {
		cfg.Directory = remember(cfg.Directory, now)
	}
	return &Door{cfg: cfg, pages: p, world: world, now: now}, nil
}

// Share tells browsers which foreign pages may read the answer, and whether the request
// was only the question for that.
func (d *Door) Share(h http.Header, r *http.Request) (answered bool) {
	d.pages.share(h, r)
	return isPreflight(r)
}

// Enter says who calls. Somebody without credentials has no role where some are needed,
// which is no error: a few calls take none. Wrong credentials are an error.
func (d *Door) Enter(r *http.Request) (authz.Who, error) {
	if err := d.pages.check(r); err != nil {
		return authz.Who{}, err
	}
	who, err := d.identify(r)
	if err != nil {
		return who, err
	}
	if who.Name == "" {
		who, err = d.stranger(), d.pages.checkHost(r)
	}
	if d.Open() {
		who.Role, who.Groups = authz.Administrator, nil
	}
	return who, err
}

// Admit is Enter for one call: credentials do not count where the call takes none, and
// elsewhere somebody unknown is an error.
func (d *Door) Admit(r *http.Request, route string) (authz.Who, error) {
	if authz.Changes(route) {
		if err := d.pages.checkOrigin(r); err != nil {
			return authz.Who{}, err
		}
	}
	who, err := d.Enter(r)
	switch {
	case authz.IsPublic(route):
		return who, nil
	case err == nil && who.Role == authz.Nobody && who.Name == "":
		return who, authz.Unknown("the request has no credentials")
	}
	return who, err
}

// stranger is somebody without credentials.
func (d *Door) stranger() authz.Who {
	if d.cfg.Public {
		return authz.Who{Role: authz.Reader}
	}
	return authz.Who{}
}

// Open tells whether everybody may do everything.
func (d *Door) Open() bool {
	return d.cfg.Mode == authz.Open && !strings.EqualFold(d.world().Props()[token.KeyEnabled], "true")
}

// Challenge tells a client that is not known how to show who it is. Somebody who opens a page
// is asked for a password by the browser, which may be a token; scripts within pages are not.
func (d *Door) Challenge(h http.Header, r *http.Request) {
	h.Add("WWW-Authenticate", `Bearer realm="linstor-controller"`)
	if d.cfg.Directory != nil || strings.Contains(r.Header.Get("Accept"), "text/html") {
		h.Add("WWW-Authenticate", `Basic realm="name: token, password: the token itself", charset="UTF-8"`)
	}
}

// identify reads the credentials; the name is empty where there are none.
func (d *Door) identify(r *http.Request) (authz.Who, error) {
	scheme, text, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if name, ok := certified(r); ok {
		who := authz.Resolve(d.cfg.Grants, name, nil)
		if d.cfg.Mode == authz.ByCertificate || !strings.EqualFold(scheme, "bearer") {
			return who, nil
		}
		// Clients that share a certificate can be told apart by their tokens.
		if bearer, err := d.bearer(strings.TrimSpace(text), r.RemoteAddr); err == nil && bearer.Role > who.Role {
			return bearer, nil
		}
		return who, nil
	}
	who, err := authz.Who{}, error(nil)
	switch {
	case d.cfg.Mode == authz.ByCertificate:
		return who, authz.Unknown("the request came without a client certificate")
	case strings.EqualFold(scheme, "bearer"):
		who, err = d.bearer(strings.TrimSpace(text), r.RemoteAddr)
	case strings.EqualFold(scheme, "basic") && authz.IsToken(password(r)):
		// Browsers ask for a name and a password only.
		who, err = d.bearer(password(r), r.RemoteAddr)
	case strings.EqualFold(scheme, "basic") && d.cfg.Directory != nil:
		who, err = d.signIn(r)
	case scheme != "" && !d.Open():
		return who, authz.Unknown("this controller takes no credentials of the kind '" + scheme + "'")
	}
	if err != nil && d.Open() {
		// Clients send what they have, also where nobody needs it.
		return authz.Who{}, nil
	}
	return who, err
}

// certified gives the name in a certificate that the listener has checked.
func certified(r *http.Request) (string, bool) {
	if r.TLS == nil || len(r.TLS.VerifiedChains) == 0 {
		return "", false
	}
	subject := r.TLS.VerifiedChains[0][0].Subject
	if subject.CommonName == "" {
		return subject.String(), true
	}
	return subject.CommonName, true
}

func (d *Door) bearer(text, from string) (authz.Who, error) {
	t, ok := d.world().TokenOf(authz.HashToken(text))
	if !ok || !t.Valid(d.now()) {
		return authz.Who{}, authz.Unknown("the token is not valid: it was revoked, has expired, or is another cluster's")
	}
	if t.Address != "" && !sameAddress(t.Address, from) {
		return authz.Who{}, authz.Unknown("the token may only be used from " + t.Address)
	}
	role, err := authz.ParseRole(t.Role)
	if err != nil {
		return authz.Who{}, authz.Unknown("the token's role is unknown to this version")
	}
	return authz.Who{Name: fmt.Sprintf("token %d (%s)", t.ID, t.Description), Role: role, Groups: t.Groups}, nil
}

// sameAddress compares an address with that of a connection.
func sameAddress(want, from string) bool {
	a, err := netip.ParseAddr(want)
	b, err2 := netip.ParseAddrPort(from)
	return err == nil && err2 == nil && a.Unmap() == b.Addr().Unmap().WithZone("")
}

func password(r *http.Request) string {
	_, p, _ := r.BasicAuth()
	return p
}

func (d *Door) signIn(r *http.Request) (authz.Who, error) {
	user, password, ok := r.BasicAuth()
	if !ok || user == "" || password == "" {
		return authz.Who{}, authz.Unknown("the user name or the password is missing")
	}
	groups, err := d.cfg.Directory.SignIn(r.Context(), user, password)
	if err != nil {
		return authz.Who{}, refusal(err)
	}
	return authz.Resolve(d.cfg.Grants, user, groups), nil
}
