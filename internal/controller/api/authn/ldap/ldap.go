// Package ldap authenticates users against an LDAP directory by binding as the user. If a search filter is
// configured, only users that match it are accepted.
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

// timeout limits each request to the LDAP server.
const timeout = 10 * time.Second

// Config specifies the LDAP server and the users that may log in. The placeholder {user} is replaced by the
// user name.
type Config struct {
	URI string
	// DN is the distinguished name that a user binds with.
	DN string
	// SearchFilter, if not empty, must match an entry below SearchBase.
	SearchBase, SearchFilter string
}

// userPlaceholder is replaced by the user name in the configuration.
const userPlaceholder = "{user}"

// nameAttrPattern matches the attributes that the configuration compares with the user name.
var nameAttrPattern = regexp.MustCompile(`([\w-]+)=\{user\}`)

// Directory is an LDAP user directory.
type Directory struct {
	cfg Config
	// nameAttrs are the attributes that contain the user name.
	nameAttrs []string
}

// New returns a Directory. It does not connect until a user logs in.
func New(cfg Config) *Directory {
	d := &Directory{cfg: cfg}
	for _, m := range nameAttrPattern.FindAllStringSubmatch(cfg.DN+" "+cfg.SearchFilter, -1) {
		d.nameAttrs = append(d.nameAttrs, m[1])
	}
	return d
}

// Authenticate implements authn.Directory. The groups are taken from the user's memberOf attribute.
func (d *Directory) Authenticate(ctx context.Context, user, password string) ([]string, error) {
	if password == "" {
		// A bind without a password succeeds without authenticating the user.
		return nil, authn.ErrInvalidCredentials
	}
	dialer := &net.Dialer{Timeout: timeout}
	conn, err := ldap.DialURL(d.cfg.URI, ldap.DialWithDialer(dialer))
	if err != nil {
		return nil, fmt.Errorf("cannot connect to %s: %w", d.cfg.URI, err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	conn.SetTimeout(timeout)
	dn := strings.ReplaceAll(d.cfg.DN, userPlaceholder, ldap.EscapeDN(user))
	err = conn.Bind(dn, password)
	if ldap.IsErrorAnyOf(err, ldap.LDAPResultInvalidCredentials, ldap.LDAPResultNoSuchObject,
		ldap.LDAPResultInvalidDNSyntax) {
		return nil, errors.Join(authn.ErrInvalidCredentials, err)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot bind to %s: %w", d.cfg.URI, err)
	}
	if err := d.checkFilter(conn, user); err != nil {
		return nil, err
	}
	e, err := d.findEntry(conn, dn, user)
	if err != nil {
		return nil, err
	}
	if !d.isCanonicalName(e, user) {
		return nil, authn.ErrInvalidCredentials
	}
	return groupsOf(e), nil
}

// checkFilter returns authn.ErrInvalidCredentials if the search filter does not match the user.
func (d *Directory) checkFilter(conn *ldap.Conn, user string) error {
	if d.cfg.SearchFilter == "" {
		return nil
	}
	const noAttributes = "1.1" // RFC 4511, section 4.5.1.8
	found, err := d.search(conn, user, []string{noAttributes})
	if err == nil && len(found.Entries) == 0 {
		return authn.ErrInvalidCredentials
	}
	return err
}

func (d *Directory) search(conn *ldap.Conn, user string, attrs []string) (*ldap.SearchResult, error) {
	filter := strings.ReplaceAll(d.cfg.SearchFilter, userPlaceholder, ldap.EscapeFilter(user))
	found, err := conn.Search(ldap.NewSearchRequest(d.cfg.SearchBase, ldap.ScopeWholeSubtree, ldap.NeverDerefAliases,
		0, int(timeout.Seconds()), false, filter, attrs, nil))
	if ldap.IsErrorWithCode(err, ldap.LDAPResultNoSuchObject) {
		return &ldap.SearchResult{}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cannot search for the user with ldap.search_filter: %w", err)
	}
	return found, nil
}

// findEntry looks up the user's entry by the bind DN or, as Active Directory requires, by the search filter.
// It returns nil if the LDAP server returns no entry.
func (d *Directory) findEntry(conn *ldap.Conn, dn, user string) (*ldap.Entry, error) {
	attrs := append([]string{"memberOf"}, d.nameAttrs...)
	found, err := conn.Search(ldap.NewSearchRequest(dn, ldap.ScopeBaseObject, ldap.NeverDerefAliases,
		1, int(timeout.Seconds()), false, "(objectClass=*)", attrs, nil))
	if err == nil && len(found.Entries) == 1 {
		return found.Entries[0], nil
	}
	if err != nil && !ldap.IsErrorAnyOf(err, ldap.LDAPResultNoSuchObject, ldap.LDAPResultInsufficientAccessRights,
		ldap.LDAPResultInvalidDNSyntax) {
		return nil, fmt.Errorf("cannot read the user's groups: %w", err)
	}
	if !strings.Contains(d.cfg.SearchFilter, userPlaceholder) {
		return nil, nil
	}
	found, err = d.search(conn, user, attrs)
	if err != nil || len(found.Entries) != 1 {
		return nil, err
	}
	return found.Entries[0], nil
}

// isCanonicalName reports whether user equals the name stored on the LDAP server, ignoring case. The server
// also accepts other spellings, such as a leading space, but a user who logged in that way would not get the
// role that was granted to the name.
func (d *Directory) isCanonicalName(e *ldap.Entry, user string) bool {
	if e == nil {
		return strings.Join(strings.Fields(user), " ") == user && !strings.ContainsFunc(user, func(r rune) bool {
			return !unicode.IsPrint(r)
		})
	}
	var names []string
	for _, a := range d.nameAttrs {
		names = append(names, e.GetEqualFoldAttributeValues(a)...)
	}
	if dn, err := ldap.ParseDN(e.DN); err == nil && len(names) == 0 && len(dn.RDNs) > 0 {
		for _, a := range dn.RDNs[0].Attributes {
			names = append(names, a.Value)
		}
	}
	return slices.ContainsFunc(names, func(n string) bool { return strings.EqualFold(n, user) })
}
