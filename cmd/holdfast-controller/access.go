package main

import (
	"cmp"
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
		g, err := parseGrant(r, c.LDAP)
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
func parseGrant(entry string, directory config.LDAP) (authz.Grant, error) {
	g, err := authz.ParseGrant(entry)
	group, isGroup := g.LDAPGroup()
	if err != nil || !isGroup || !directory.Enabled {
		return g, err
	}
	dn, err := ldap.GroupDN(group, cmp.Or(directory.GroupBase, directory.SearchBase))
	if err != nil {
		return g, fmt.Errorf("roles: %q: %w", entry, err)
	}
	g.Name = "@" + dn
	return g, nil
}
