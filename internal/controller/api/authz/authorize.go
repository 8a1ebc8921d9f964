package authz

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// statusUnauthorized is the HTTP status that asks for credentials.
const statusUnauthorized = 401

// Authorize returns an error unless the caller may use a route such as "PUT /v1/nodes/{node}". The groups are
// the resource groups of all objects that the request refers to or has changed; they matter only for
// operators that are limited to resource groups. The error names the missing permission.
func Authorize(who Principal, route string, groups ...string) error {
	required := requiredLevel(route)
	switch {
	case required == public:
		return nil
	case who.Role == NoRole:
		return Unauthenticated("the request has no credentials")
	case !who.Role.includes(required.role()):
		return accessDeniedError("Permission denied for %s.", who).
			Because("the request requires the role %s, but the caller has the role %s", required.role(), who.Role).
			Fix("Ask a cluster administrator to do this or to create a token with that role.")
	case !who.isLimited():
		return nil
	case required == operator:
		return accessDeniedError("Permission denied for %s.", who).
			Because("the request is not allowed for operators that are limited to resource groups").
			Fix("Ask a cluster administrator to do this.")
	}
	if required != tenant {
		return nil
	}
	for _, g := range groups {
		if !who.owns(g) {
			return accessDeniedError("Permission denied for %s in resource group '%s'.", who, g).
				Because("the caller is an operator of other resource groups").
				Fix("Specify an object in your own resource groups, or ask a cluster administrator.").Ref("RscGrp", g)
		}
	}
	return nil
}

func accessDeniedError(format string, args ...any) *apierror.Error {
	return apierror.New(v1.FailAccessDeniedCommand, format, args...)
}

// Unauthenticated returns the error for a caller that cannot be authenticated.
func Unauthenticated(why string) *apierror.Error {
	return accessDeniedError("Authentication required.").Because("%s", why).
		Fix(`On the controller host, root can use the command line without further setup (use sudo). ` +
			`For a browser or any other user, create a token there with 'holdfast token create NAME'. ` +
			`Paste it into the web UI, store it in the file named by LS_BEARER_TOKEN_FILE, ` +
			`or store it in /var/lib/linstor.d/auth.json as {"token": "..."}.`).
		WithStatus(statusUnauthorized)
}
