// Package door knows who calls: by a token, a certificate, a password, or not at all. It
// keeps web pages of strangers out, too. What somebody may do is decided by package access.
package door

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/access"
	"github.com/holdfast-storage/holdfast/internal/model"
	"github.com/holdfast-storage/holdfast/internal/object/token"
)

// Directory knows people by their passwords, such as LDAP does.
type Directory interface {
	// SignIn gives the groups that somebody is in. With ErrRefused the name or the password
	// is wrong; another error means that the directory could not tell.
	SignIn(ctx context.Context, user, password string) (groups []string, err error)
}

// Config is what a door needs to know.
type Config struct {
	Mode access.Mode
	// Public lets callers without credentials read.
	Public bool
	// Origins are those of foreign web pages that may use the API, Hosts the names by which
	// browsers may call this controller.
	Origins, Hosts []string
	// Grants are the roles of people with a certificate or in the directory.
	Grants []access.Grant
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
func (d *Door) Enter(r *http.Request) (access.Who, error) {
	if err := d.pages.check(r); err != nil {
		return access.Who{}, err
	}
	who, err := d.identify(r)
	if err != nil {
		return who, err
	}
	if who.Name == "" {
		who, err = d.stranger(), d.pages.checkHost(r)
	}
	if d.Open() {
		who.Role, who.Groups = access.Administrator, nil
	}
	return who, err
}

// Admit is Enter for one call: credentials do not count where the call takes none, and
// elsewhere somebody unknown is an error.
func (d *Door) Admit(r *http.Request, route string) (access.Who, error) {
	if access.Changes(route) {
		if err := d.pages.checkOrigin(r); err != nil {
			return access.Who{}, err
		}
	}
	who, err := d.Enter(r)
	switch {
	case access.IsPublic(route):
		return who, nil
	case err == nil && who.Role == access.Nobody && who.Name == "":
		return who, access.Unknown("the request has no credentials")
	}
	return who, err
}

// stranger is somebody without credentials.
func (d *Door) stranger() access.Who {
	if d.cfg.Public {
		return access.Who{Role: access.Reader}
	}
	return access.Who{}
}

// Open tells whether everybody may do everything.
func (d *Door) Open() bool {
	return d.cfg.Mode == access.Open && !strings.EqualFold(d.world().Props()[token.KeyEnabled], "true")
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
func (d *Door) identify(r *http.Request) (access.Who, error) {
	scheme, text, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if name, ok := certified(r); ok {
		who := access.Resolve(d.cfg.Grants, name, nil)
		if d.cfg.Mode == access.ByCertificate || !strings.EqualFold(scheme, "bearer") {
			return who, nil
		}
		// Clients that share a certificate can be told apart by their tokens.
		if bearer, err := d.bearer(strings.TrimSpace(text), r.RemoteAddr); err == nil && bearer.Role > who.Role {
			return bearer, nil
		}
		return who, nil
	}
	who, err := access.Who{}, error(nil)
	switch {
	case d.cfg.Mode == access.ByCertificate:
		return who, access.Unknown("the request came without a client certificate")
	case strings.EqualFold(scheme, "bearer"):
		who, err = d.bearer(strings.TrimSpace(text), r.RemoteAddr)
	case strings.EqualFold(scheme, "basic") && access.IsToken(password(r)):
		// Browsers ask for a name and a password only.
		who, err = d.bearer(password(r), r.RemoteAddr)
	case strings.EqualFold(scheme, "basic") && d.cfg.Directory != nil:
		who, err = d.signIn(r)
	case scheme != "" && !d.Open():
		return who, access.Unknown("this controller takes no credentials of the kind '" + scheme + "'")
	}
	if err != nil && d.Open() {
		// Clients send what they have, also where nobody needs it.
		return access.Who{}, nil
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

func (d *Door) bearer(text, from string) (access.Who, error) {
	t, ok := d.world().TokenOf(access.HashToken(text))
	if !ok || !t.Valid(d.now()) {
		return access.Who{}, access.Unknown("the token is not valid: it was revoked, has expired, or is another cluster's")
	}
	if t.Address != "" && !sameAddress(t.Address, from) {
		return access.Who{}, access.Unknown("the token may only be used from " + t.Address)
	}
	role, err := access.ParseRole(t.Role)
	if err != nil {
		return access.Who{}, access.Unknown("the token's role is unknown to this version")
	}
	return access.Who{Name: fmt.Sprintf("token %d (%s)", t.ID, t.Description), Role: role, Groups: t.Groups}, nil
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

func (d *Door) signIn(r *http.Request) (access.Who, error) {
	user, password, ok := r.BasicAuth()
	if !ok || user == "" || password == "" {
		return access.Who{}, access.Unknown("the user name or the password is missing")
	}
	groups, err := d.cfg.Directory.SignIn(r.Context(), user, password)
	if err != nil {
		return access.Who{}, refusal(err)
	}
	return access.Resolve(d.cfg.Grants, user, groups), nil
}
