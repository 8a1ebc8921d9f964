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

// people is a directory with one user, alice.
type people struct{}

const alice = "uid=alice,ou=people,dc=example"

// meant is the name that a directory takes another one for: spaces around a value do not count,
// and Active Directory knows people by their mail address, too.
func meant(dn string) string {
	if dn == "alice@example" {
		return alice
	}
	return strings.ReplaceAll(dn, `\ `, "")
}

func (people) Bind(req server.BindRequest, _ net.Conn) (server.LDAPResultCode, error) {
	if meant(req.BindDN) == alice && req.Password == "right" {
		return server.LDAPResultSuccess, nil
	}
	return server.LDAPResultInvalidCredentials, nil
}

func (people) Search(_ string, req server.SearchRequest, _ net.Conn) (server.ServerSearchResult, error) {
	out := server.ServerSearchResult{ResultCode: server.LDAPResultSuccess}
	if strings.Contains(req.BaseDN, "@") {
		return server.ServerSearchResult{ResultCode: server.LDAPResultInvalidDNSyntax}, nil
	}
	if meant(req.BaseDN) == alice || strings.Contains(req.Filter, "(uid=alice)") && strings.Contains(req.Filter, "storage") {
		out.Entries = []*server.Entry{{DN: alice, Attributes: []*server.EntryAttribute{
			{Name: "objectClass", Values: []string{"person"}}, {Name: "uid", Values: []string{"alice"}},
			{Name: "memberOf", Values: []string{"cn=storage,ou=groups,dc=example"}}}}}
	}
	return out, nil
}

func TestSignIn(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	s := server.NewServer()
	s.BindFunc("", people{})
	s.SearchFunc("", people{})
	go func() { _ = s.Serve(l) }()
	tests := map[string]struct {
		user, password, filter string
		refused                bool
	}{
		"right":              {"alice", "right", "", false},
		"wrong password":     {"alice", "wrong", "", true},
		"no password":        {"alice", "", "", true},
		"unknown user":       {"bob", "right", "", true},
		"another name's DN":  {"alice,ou=people,dc=example", "right", "", true},
		"found by filter":    {"alice", "right", "(&(uid={user})(memberOf=cn=storage,ou=groups,dc=example))", false},
		"not found by it":    {"alice", "right", "(&(uid={user})(memberOf=cn=other,ou=groups,dc=example))", true},
		"filter in the name": {"alice)(uid=*", "right", "(uid={user})", true},
		"other spelling":     {" alice", "right", "", true},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			d := ldap.New(ldap.Config{URI: "ldap://" + l.Addr().String(), DN: "uid={user},ou=people,dc=example", SearchBase: "dc=example", SearchFilter: tt.filter})
			groups, err := d.SignIn(t.Context(), tt.user, tt.password)
			if errors.Is(err, authn.ErrRefused) != tt.refused || !tt.refused && err != nil {
				t.Fatalf("signing in gave %v", err)
			}
			if !tt.refused && !slices.Contains(groups, "storage") {
				t.Errorf("the groups are %v", groups)
			}
		})
	}
	d := ldap.New(ldap.Config{URI: "ldap://" + l.Addr().String(), DN: "{user}@example", SearchBase: "dc=example", SearchFilter: "(&(uid={user})(memberOf=cn=storage,ou=groups,dc=example))"})
	if groups, err := d.SignIn(t.Context(), "alice", "right"); err != nil || !slices.Contains(groups, "storage") {
		t.Errorf("by the mail address the groups are %v, %v", groups, err)
	}
	d = ldap.New(ldap.Config{URI: "ldap://127.0.0.1:1", DN: "uid={user}"})
	if _, err := d.SignIn(t.Context(), "alice", "right"); err == nil || errors.Is(err, authn.ErrRefused) {
		t.Errorf("a directory that is away says %v", err)
	}
}
