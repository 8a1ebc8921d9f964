// Package ldap signs users in at a directory: with a bind under their own name, and where
// a filter is set, only those whom it finds.
package ldap

import (
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/go-ldap/ldap/v3"

	"github.com/holdfast-storage/holdfast/internal/controller/api/authn"
)

// patience bounds each exchange with the directory.
const patience = 10 * time.Second

// Config says where the directory is and whom it may let in. {user} stands for the
// user's name.
type Config struct {
	URI string
	// DN is the name that a user binds with.
	DN string
	// SearchFilter, if not empty, must find something below SearchBase.
	SearchBase, SearchFilter string
}

// placeholder stands for the user's name in the settings.
const placeholder = "{user}"

// naming finds the attributes that the settings compare the user's name with.
var naming = regexp.MustCompile(`([\w-]+)=\{user\}`)

// Directory is a directory of users.
type Directory struct {
	cfg Config
	// named are the attributes that have the user's name.
	named []string
}

// New makes a directory; it is not asked before somebody signs in.
func New(cfg Config) *Directory {
	d := &Directory{cfg: cfg}
	for _, m := range naming.FindAllStringSubmatch(cfg.DN+" "+cfg.SearchFilter, -1) {
		d.named = append(d.named, m[1])
	}
	return d
}

// SignIn implements door.Directory. The groups are those of the user's memberOf.
func (d *Directory) SignIn(ctx context.Context, user, password string) ([]string, error) {
	if password == "" {
		// A bind without a password succeeds, and proves nothing.
		return nil, authn.ErrRefused
	}
	dialer := &net.Dialer{Timeout: patience}
	conn, err := ldap.DialURL(d.cfg.URI, ldap.DialWithDialer(dialer))
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", d.cfg.URI, err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	conn.SetTimeout(patience)
	dn := strings.ReplaceAll(d.cfg.DN, placeholder, ldap.EscapeDN(user))
	err = conn.Bind(dn, password)
	if ldap.IsErrorAnyOf(err, ldap.LDAPResultInvalidCredentials, ldap.LDAPResultNoSuchObject, ldap.LDAPResultInvalidDNSyntax) {
		return nil, errors.Join(authn.ErrRefused, err)
	}
	if err != nil {
		return nil, fmt.Errorf("sign in at %s: %w", d.cfg.URI, err)
	}
	if err := d.admit(conn, user); err != nil {
		return nil, err
	}
	e, err := d.entry(conn, dn, user)
	if err != nil {
		return nil, err
	}
	if !d.spelled(e, user) {
		return nil, authn.ErrRefused
	}
	return groups(e), nil
}

// admit asks whether the filter finds the user.
func (d *Directory) admit(conn *ldap.Conn, user string) error {
	if d.cfg.SearchFilter == "" {
		return nil
	}
	found, err := d.search(conn, user, []string{"1.1"})
	if err == nil && len(found.Entries) == 0 {
		return authn.ErrRefused
	}
	return err
}

func (d *Directory) search(conn *ldap.Conn, user string, want []string) (*ldap.SearchResult, error) {
	filter := strings.ReplaceAll(d.cfg.SearchFilter, placeholder, ldap.EscapeFilter(user))
	found, err := conn.Search(ldap.NewSearchRequest(d.cfg.SearchBase, ldap.ScopeWholeSubtree, ldap.NeverDerefAliases,
		0, int(patience.Seconds()), false, filter, want, nil))
	if ldap.IsErrorWithCode(err, ldap.LDAPResultNoSuchObject) {
		return &ldap.SearchResult{}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("search for the user with ldap.search_filter: %w", err)
	}
	return found, nil
}

// entry is what the directory tells about a user: by the name of the bind or, as with Active
// Directory, by the filter alone. It is nil where the directory tells nothing.
func (d *Directory) entry(conn *ldap.Conn, dn, user string) (*ldap.Entry, error) {
	want := append([]string{"memberOf"}, d.named...)
	found, err := conn.Search(ldap.NewSearchRequest(dn, ldap.ScopeBaseObject, ldap.NeverDerefAliases,
		1, int(patience.Seconds()), false, "(objectClass=*)", want, nil))
	if err == nil && len(found.Entries) == 1 {
		return found.Entries[0], nil
	}
	if err != nil && !ldap.IsErrorAnyOf(err, ldap.LDAPResultNoSuchObject, ldap.LDAPResultInsufficientAccessRights, ldap.LDAPResultInvalidDNSyntax) {
		return nil, fmt.Errorf("read the user's groups: %w", err)
	}
	if !strings.Contains(d.cfg.SearchFilter, placeholder) {
		return nil, nil
	}
	found, err = d.search(conn, user, want)
	if err != nil || len(found.Entries) != 1 {
		return nil, err
	}
	return found.Entries[0], nil
}

// spelled tells whether a name is the one that the directory has, but for case. A directory
// also takes others for it, such as with a space in front; whoever signed in so would not have
// the role that was given to the name.
func (d *Directory) spelled(e *ldap.Entry, user string) bool {
	if e == nil {
		return strings.Join(strings.Fields(user), " ") == user && !strings.ContainsFunc(user, func(r rune) bool { return !unicode.IsPrint(r) })
	}
	var names []string
	for _, a := range d.named {
		names = append(names, e.GetEqualFoldAttributeValues(a)...)
	}
	if dn, err := ldap.ParseDN(e.DN); err == nil && len(names) == 0 && len(dn.RDNs) > 0 {
		for _, a := range dn.RDNs[0].Attributes {
			names = append(names, a.Value)
		}
	}
	return slices.ContainsFunc(names, func(n string) bool { return strings.EqualFold(n, user) })
}

// groups are those that a user is in: each with its whole name and with the first part of it
// alone.
func groups(e *ldap.Entry) []string {
	if e == nil {
		return nil
	}
	var out []string
	for _, g := range e.GetEqualFoldAttributeValues("memberOf") {
		out = append(out, g)
		if name, err := ldap.ParseDN(g); err == nil && len(name.RDNs) > 0 && len(name.RDNs[0].Attributes) > 0 {
			out = append(out, name.RDNs[0].Attributes[0].Value)
		}
	}
	return out
}
