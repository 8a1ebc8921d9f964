package config

import (
	"slices"
	"strings"
)

// Access configures authentication and authorization for the API.
type Access struct {
	// Mode is token, certificate or open. If it is empty, AccessMode derives the mode from other settings.
	Mode string
	// PublicRead allows unauthenticated clients to read everything except secrets.
	PublicRead bool
	// TokenFile is the file that stores the API token of this host's root user.
	TokenFile string
	// Origins are the origins of other websites that may use the API. Hosts are the host names under which
	// browsers may access the controller.
	Origins, Hosts []string
	// Roles assigns roles to certificate and LDAP users. Each entry has the form NAME=ROLE.
	Roles []string
}

// Values of access.mode.
const (
	accessToken       = "token"
	accessCertificate = "certificate"
	accessOpen        = "open"
)

func (c *Controller) accessFields() []*field {
	return []*field{
		{
			key: "access.mode",
			help: "How clients authenticate: `token`, `certificate` or `open` (not at all). If the key is not " +
				"set, the first rule that applies decides: `token` with LDAP; `certificate` with HTTPS and " +
				"`https.ca`; `open` if no `access` key is set but `db.connection_url`, `db.user` or " +
				"`db.password` is, as in a file written for LINSTOR; otherwise `token`.",
			ptr:   &c.Access.Mode,
			check: orUnset(&c.Access.Mode, oneOf(&c.Access.Mode, accessToken, accessCertificate, accessOpen)),
		},
		{key: "access.public_read", ptr: &c.Access.PublicRead,
			help: "Whether unauthenticated clients have the role `reader`."},
		{key: "access.token_file", ptr: &c.Access.TokenFile,
			help: "File that stores the API token of this host's root user."},
		{key: "access.origins", ptr: &c.Access.Origins,
			help: "Origins of other websites that may use the API."},
		{key: "access.hosts", ptr: &c.Access.Hosts,
			help: "Host names under which browsers may access the controller."},
		{key: "access.roles", ptr: &c.Access.Roles,
			help: "Roles of certificate and LDAP users, each in the form `NAME=ROLE`."},
		{key: "ldap.enabled", ptr: &c.LDAP.Enabled,
			help: "Whether users can authenticate with a password that an LDAP server verifies."},
		{key: "ldap.allow_public_access", ptr: &c.LDAP.PublicAccess,
			help: "With LDAP, whether unauthenticated clients may read."},
		{key: "ldap.uri", ptr: &c.LDAP.URI,
			help: "Address of the LDAP server: `ldaps://HOST` or `ldap://HOST`."},
		{key: "ldap.dn", ptr: &c.LDAP.DN,
			help: "Distinguished name of a user, with `{user}` in place of the user name."},
		{key: "ldap.search_base", ptr: &c.LDAP.SearchBase,
			help: "Base DN of the search with `ldap.search_filter`."},
		{key: "ldap.search_filter", ptr: &c.LDAP.SearchFilter,
			help: "Filter that a user must match; it may contain `{user}`."},
		{key: "ldap.group_base", ptr: &c.LDAP.GroupBase,
			help: "Parent entry of the groups that `access.roles` names without their DN; by default " +
				"`ldap.search_base`."},
	}
}

// AccessMode returns the authentication mode: access.mode if it is set, otherwise the mode that the other
// settings imply. A configuration written for LINSTOR disables authentication, which is what LINSTOR clients
// expect.
func (c *Controller) AccessMode() string {
	switch {
	case c.Access.Mode != "":
		return strings.ToLower(c.Access.Mode)
	case c.LDAP.Enabled:
		return accessToken
	case c.VerifiesClients():
		return accessCertificate
	case c.isLinstorConfig():
		return accessOpen
	}
	return accessToken
}

// RequiresTokens reports whether API tokens are the only way to authenticate.
func (c *Controller) RequiresTokens() bool { return c.AccessMode() == accessToken && !c.LDAP.Enabled }

// DefaultHTTPSAddr returns the address on which HTTPS is served in addition to HTTP if HTTPS is not
// configured. By default it has the same IP address as HTTP. The result is empty if https.enabled is set
// explicitly, to either value, or if HTTP is disabled.
func (c *Controller) DefaultHTTPSAddr() string {
	if c.HTTPS.Enabled || c.isSet("https.enabled") || !c.HTTP.Enabled {
		return ""
	}
	https := c.HTTPS
	https.Enabled = true
	if !c.isSet("https.listen_addr") {
		https.Address = c.HTTP.Address
	}
	return https.Addr()
}

// isLinstorConfig reports whether the configuration was written for LINSTOR. It assumes so if there is no
// [access] section and the database connection is configured. LINSTOR's packages and images always configure
// that connection, whereas Holdfast installations rarely do.
func (c *Controller) isLinstorConfig() bool {
	if slices.ContainsFunc(c.fields, func(f *field) bool {
		return strings.HasPrefix(f.key, "access.") && f.source != sourceDefault
	}) {
		return false
	}
	return c.isSet("db.connection_url") || c.isSet("db.user") || c.isSet("db.password")
}

// validateAccess checks the access settings that depend on other settings.
func (c *Controller) validateAccess() (problems Problems) {
	if c.AccessMode() == accessCertificate && !c.VerifiesClients() {
		problems = append(problems,
			c.problem("access.mode", "client certificates require HTTPS and a certificate authority",
				`set https.enabled, https.certificate, https.key and https.ca, or use mode "token"`))
	}
	if !c.LDAP.Enabled {
		return problems
	}
	if !strings.HasPrefix(c.LDAP.URI, "ldap://") && !strings.HasPrefix(c.LDAP.URI, "ldaps://") {
		problems = append(problems, c.problem("ldap.uri", "is not an LDAP URI",
			`use "ldaps://HOST", or "ldap://HOST" within a trusted network`))
	}
	if !strings.Contains(c.LDAP.DN, "{user}") {
		problems = append(problems, c.problem("ldap.dn", "has no placeholder for the user name",
			`include {user}, as in "uid={user},ou=people,dc=example,dc=com"`))
	}
	if c.LDAP.SearchFilter != "" && c.LDAP.SearchBase == "" {
		problems = append(problems,
			c.problem("ldap.search_base", "is required by ldap.search_filter", "specify the base DN for the search"))
	}
	return problems
}

// accessWarnings returns a warning if authentication is disabled.
func (c *Controller) accessWarnings() []Warning {
	if c.AccessMode() != accessOpen {
		return nil
	}
	source := c.find("access.mode").source
	if c.Access.Mode == "" {
		source = c.find("db.connection_url").source
	}
	return []Warning{{
		Source: source,
		Key:    "access.mode",
		Reason: `authentication is disabled, so any client that can reach the API can read and change everything; ` +
			`set 'mode = "token"' in the [access] section to require a token`,
	}}
}
