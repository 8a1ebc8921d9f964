package config

import (
	"slices"
	"strings"
)

// Access says who may use the API.
type Access struct {
	// Mode is token, certificate or open; see AccessMode for what holds where it is empty.
	Mode string
	// PublicRead lets everybody read what is no secret.
	PublicRead bool
	// TokenFile is where root of this host has its token.
	TokenFile string
	// Origins are those of foreign web pages that may use the API, Hosts the names by which
	// browsers may call the controller.
	Origins, Hosts []string
	// Roles are those of people with a certificate or in the directory, as NAME=ROLE.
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
		{key: "access.mode", ptr: &c.Access.Mode, check: orUnset(&c.Access.Mode, oneOf(&c.Access.Mode, accessToken, accessCertificate, accessOpen))},
		{key: "access.public_read", ptr: &c.Access.PublicRead},
		{key: "access.token_file", ptr: &c.Access.TokenFile},
		{key: "access.origins", ptr: &c.Access.Origins},
		{key: "access.hosts", ptr: &c.Access.Hosts},
		{key: "access.roles", ptr: &c.Access.Roles},
		{key: "ldap.enabled", ptr: &c.LDAP.Enabled},
		{key: "ldap.allow_public_access", ptr: &c.LDAP.PublicAccess},
		{key: "ldap.uri", ptr: &c.LDAP.URI},
		{key: "ldap.dn", ptr: &c.LDAP.DN},
		{key: "ldap.search_base", ptr: &c.LDAP.SearchBase},
		{key: "ldap.search_filter", ptr: &c.LDAP.SearchFilter},
	}
}

// AccessMode is what callers have to show: what access.mode says, or else what the rest of
// the file has always meant. A file that was written for LINSTOR lets everybody in, as its
// clients are used to.
func (c *Controller) AccessMode() string {
	switch {
	case c.Access.Mode != "":
		return strings.ToLower(c.Access.Mode)
	case c.LDAP.Enabled:
		return accessToken
	case c.HTTPS.Enabled && c.HTTPSPEM.CA != "":
		return accessCertificate
	case c.isUpstreams():
		return accessOpen
	}
	return accessToken
}

// OfferedHTTPS is where HTTPS is offered although nobody has set it up: beside plain HTTP, on
// the same address. It is empty where the settings say anything about it.
func (c *Controller) OfferedHTTPS() string {
	if c.HTTPS.Enabled || c.isSet("https.enabled") || !c.HTTP.Enabled {
		return ""
	}
	at := c.HTTPS
	at.Enabled = true
	if !c.isSet("https.listen_addr") {
		at.Address = c.HTTP.Address
	}
	return at.Addr()
}

// isUpstreams tells whether the settings were written for LINSTOR: its packages and images
// always name the database in a way that nobody would for Holdfast. They know no section [access].
func (c *Controller) isUpstreams() bool {
	if slices.ContainsFunc(c.fields, func(f *field) bool { return strings.HasPrefix(f.key, "access.") && f.source != fromDefault }) {
		return false
	}
	return c.isSet("db.connection_url") || c.isSet("db.user") || c.isSet("db.password")
}

// crossAccess checks the settings of access that depend on others.
func (c *Controller) crossAccess() (problems Problems) {
	if c.AccessMode() == accessCertificate && (!c.HTTPS.Enabled || c.HTTPSPEM.CA == "") {
		problems = append(problems, c.problem("access.mode", "client certificates need HTTPS and the authority that they come from",
			"set https.enabled, https.certificate, https.key and https.ca, or use the mode token"))
	}
	if !c.LDAP.Enabled {
		return problems
	}
	if !strings.HasPrefix(c.LDAP.URI, "ldap://") && !strings.HasPrefix(c.LDAP.URI, "ldaps://") {
		problems = append(problems, c.problem("ldap.uri", "is no address of a directory", `write "ldaps://HOST", or "ldap://HOST" within a trusted network`))
	}
	if !strings.Contains(c.LDAP.DN, "{user}") {
		problems = append(problems, c.problem("ldap.dn", "does not say where the user's name belongs", `write it with {user}, such as "uid={user},ou=people,dc=example,dc=com"`))
	}
	if c.LDAP.SearchFilter != "" && c.LDAP.SearchBase == "" {
		problems = append(problems, c.problem("ldap.search_base", "is needed for ldap.search_filter", "name the part of the directory to search"))
	}
	return problems
}

// accessWarnings say what everybody on the network can do.
func (c *Controller) accessWarnings() []Warning {
	if c.AccessMode() != accessOpen {
		return nil
	}
	where := c.find("access.mode").source
	if c.Access.Mode == "" {
		where = c.find("db.connection_url").source
	}
	return []Warning{{Where: where, Key: "access.mode", Why: "everybody who reaches the API's port can read and change everything; " +
		`'mode = "token"' in the section [access] asks for a token`}}
}
