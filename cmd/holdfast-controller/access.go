package main

import (
	"fmt"
	"os"

	"github.com/holdfast-storage/holdfast/internal/controller/api/authn"
	"github.com/holdfast-storage/holdfast/internal/controller/api/authn/ldap"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/platform/config"
)

// authConfig builds the API's authentication and authorization settings.
func authConfig(c *config.Controller) (authn.Config, error) {
	out := authn.Config{
		Mode:    authz.Mode(c.AccessMode()),
		Public:  c.Access.PublicRead || (c.LDAP.Enabled && c.LDAP.PublicAccess),
		Origins: c.Access.Origins,
		Hosts:   c.Access.Hosts,
	}
	if host, err := os.Hostname(); err == nil {
		out.Hosts = append(out.Hosts, host)
	}
	for _, r := range c.Access.Roles {
		g, err := parseGrant(r, groupBase(c), c.LDAP.Enabled)
		if err != nil {
			return out, err
		}
		out.Grants = append(out.Grants, g)
	}
	if c.LDAP.Enabled {
		out.Directory = ldap.New(ldap.Config{
			URI:          c.LDAP.URI,
			DN:           c.LDAP.DN,
			SearchBase:   c.LDAP.SearchBase,
			SearchFilter: c.LDAP.SearchFilter,
		})
	}
	return out, nil
}

// parseGrant parses an entry of access.roles, and expands the name of its LDAP group.
func parseGrant(entry, base string, usesLDAP bool) (authz.Grant, error) {
	g, err := authz.ParseGrant(entry)
	group, isGroup := g.LDAPGroup()
	if err != nil || !isGroup || !usesLDAP {
		return g, err
	}
	dn, err := ldap.GroupDN(group, base)
	if err != nil {
		return g, fmt.Errorf("roles: %q: %w", entry, err)
	}
	g.Name = "@" + dn
	return g, nil
}

// groupBase returns the parent of the groups that have only a name, or "" if it is unknown. The search base is only a
// guess, so it does not apply if the members of a group that is missed would get more than the role reader.
func groupBase(c *config.Controller) string {
	if c.LDAP.GroupBase != "" {
		return c.LDAP.GroupBase
	}
	for _, entry := range c.Access.Roles {
		if g, err := authz.ParseGrant(entry); err == nil && g.Name == "*" && g.Role != authz.Reader {
			return ""
		}
	}
	return c.LDAP.SearchBase
}
