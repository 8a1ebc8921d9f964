package main

import (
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
		g, err := authz.ParseGrant(r)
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
