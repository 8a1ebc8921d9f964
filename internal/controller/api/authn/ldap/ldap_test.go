package ldap_test

import (
	"errors"
	"net"
	"slices"
	"strings"
	"testing"

	server "beryju.io/ldap"

	"github.com/holdfast-storage/holdfast/internal/controller/api/authn"
	"github.com/holdfast-storage/holdfast/internal/controller/api/authn/ldap"
)

// fakeDirectory is an LDAP server with a single user, alice.
type fakeDirectory struct{}

const (
	alice   = "uid=alice,ou=people,dc=example"
	storage = "cn=storage,ou=groups,dc=example"
)

// canonicalDN normalizes a DN as an LDAP server does: spaces around a value are ignored, and Active Directory
// also accepts a user's email address.
func canonicalDN(dn string) string {
	if dn == "alice@example" {
		return alice
	}
	return strings.ReplaceAll(dn, `\ `, "")
}

func (fakeDirectory) Bind(req server.BindRequest, _ net.Conn) (server.LDAPResultCode, error) {
	if canonicalDN(req.BindDN) == alice && req.Password == "right" {
		return server.LDAPResultSuccess, nil
	}
	return server.LDAPResultInvalidCredentials, nil
}

func (fakeDirectory) Search(_ string, req server.SearchRequest, _ net.Conn) (server.ServerSearchResult, error) {
	out := server.ServerSearchResult{ResultCode: server.LDAPResultSuccess}
	if strings.Contains(req.BaseDN, "@") {
		return server.ServerSearchResult{ResultCode: server.LDAPResultInvalidDNSyntax}, nil
	}
	if canonicalDN(req.BaseDN) == alice ||
		(strings.Contains(req.Filter, "(uid=alice)") && strings.Contains(req.Filter, "storage")) {
		out.Entries = []*server.Entry{{DN: alice, Attributes: []*server.EntryAttribute{
			{Name: "objectClass", Values: []string{"person"}}, {Name: "uid", Values: []string{"alice"}},
			{Name: "memberOf", Values: []string{"CN=storage, ou=groups,dc=example"}}}}}
	}
	return out, nil
}

func TestAuthenticate(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	s := server.NewServer()
	s.BindFunc("", fakeDirectory{})
	s.SearchFunc("", fakeDirectory{})
	go func() { _ = s.Serve(l) }()
	tests := map[string]struct {
		user, password, filter string
		rejected               bool
	}{
		"right":                 {"alice", "right", "", false},
		"wrong password":        {"alice", "wrong", "", true},
		"no password":           {"alice", "", "", true},
		"unknown user":          {"bob", "right", "", true},
		"DN injection":          {"alice,ou=people,dc=example", "right", "", true},
		"matches filter":        {"alice", "right", "(&(uid={user})(memberOf=cn=storage,ou=groups,dc=example))", false},
		"does not match filter": {"alice", "right", "(&(uid={user})(memberOf=cn=other,ou=groups,dc=example))", true},
		"filter injection":      {"alice)(uid=*", "right", "(uid={user})", true},
		"leading space":         {" alice", "right", "", true},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			d := ldap.New(ldap.Config{
				URI:          "ldap://" + l.Addr().String(),
				DN:           "uid={user},ou=people,dc=example",
				SearchBase:   "dc=example",
				SearchFilter: tt.filter,
			})
			groups, err := d.Authenticate(t.Context(), tt.user, tt.password)
			if errors.Is(err, authn.ErrInvalidCredentials) != tt.rejected || (!tt.rejected && err != nil) {
				t.Fatalf("Authenticate returned %v", err)
			}
			if !tt.rejected && !slices.Equal(groups, []string{storage}) {
				t.Errorf("groups = %v, want only the DN of storage", groups)
			}
		})
	}
	d := ldap.New(ldap.Config{
		URI:          "ldap://" + l.Addr().String(),
		DN:           "{user}@example",
		SearchBase:   "dc=example",
		SearchFilter: "(&(uid={user})(memberOf=cn=storage,ou=groups,dc=example))",
	})
	if groups, err := d.Authenticate(t.Context(), "alice", "right"); err != nil || !slices.Contains(groups, storage) {
		t.Errorf("login by email address: groups = %v, err = %v", groups, err)
	}
	d = ldap.New(ldap.Config{URI: "ldap://127.0.0.1:1", DN: "uid={user}"})
	if _, err := d.Authenticate(t.Context(), "alice", "right"); err == nil ||
		errors.Is(err, authn.ErrInvalidCredentials) {
		t.Errorf("unreachable LDAP server: err = %v, want a connection error", err)
	}
}
