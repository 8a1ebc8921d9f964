package main

import (
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/platform/config"
)

func TestRolesOfLDAPGroups(t *testing.T) {
	const staff, ops = "cn=staff,ou=groups,dc=example", "cn=ops,ou=teams,dc=example"
	c := config.DefaultController()
	c.LDAP = config.LDAP{Enabled: true, SearchBase: "dc=example", GroupBase: "ou=groups,dc=example"}
	c.Access.Roles = []string{"*=reader", "@CN=Ops, ou=teams, dc=example=administrator", "@staff=operator:web",
		"alice=reader"}
	access, err := authConfig(c)
	if err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		user   string
		groups []string
		want   authz.Role
	}{
		"short name":                 {"bob", []string{staff}, authz.Operator},
		"DN in another spelling":     {"bob", []string{ops}, authz.Administrator},
		"same name in another tree":  {"bob", []string{"cn=staff,ou=lists,dc=example"}, authz.Reader},
		"same name further down":     {"bob", []string{"cn=staff,ou=x,ou=groups,dc=example"}, authz.Reader},
		"order of the configuration": {"bob", []string{staff, ops}, authz.Administrator},
		"user before group":          {"alice", []string{ops}, authz.Reader},
		"user named like a group":    {"@" + ops, nil, authz.Reader},
	} {
		if got := authz.Resolve(access.Grants, tt.user, tt.groups).Role; got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

func TestAmbiguousGroupIsRefused(t *testing.T) {
	for entry, want := range map[string]string{
		"@staff=reader":        "ldap.group_base",
		"@cn=staff,x=reader":   "is not a DN",
		"@cn=staff,dc=example": "role",
		"@=reader":             "NAME=ROLE",
	} {
		if _, err := parseGrant(entry, "", true); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", entry, err, want)
		}
	}
}

func TestSearchBaseIsNoGuessForARestrictingGroup(t *testing.T) {
	c := config.DefaultController()
	c.LDAP = config.LDAP{Enabled: true, SearchBase: "dc=example"}
	for others, isRefused := range map[string]bool{"*=administrator": true, "*=reader": false} {
		c.Access.Roles = []string{"@staff=operator:web", others}
		if _, err := authConfig(c); (err != nil) != isRefused {
			t.Errorf("with %s: got %v", others, err)
		}
	}
}
