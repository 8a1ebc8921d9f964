package authz

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// statusUnauthorized is the HTTP status that asks for credentials.
const statusUnauthorized = 401

// Authorize returns an error unless the caller may use an endpoint with the given rule. The groups are
// the resource groups of all objects that the request refers to or has changed; they matter only for
// callers that are limited to resource groups. The error names the missing permission.
func Authorize(who Principal, rule Rule, groups ...string) error {
	required := rule.Access
	switch {
	case required == Anyone:
		return nil
	case who.Role == NoRole && who.Name != "":
		return Unauthenticated("'" + who.Name + "' has no role in the controller's setting access.roles")
	case who.Role == NoRole:
		return Unauthenticated("the request has no credentials")
	case who.Role == rule.AlsoFor, who.Role == Platform && required == Tenants && rule.NotFor != Platform:
		return nil
	case who.Role == rule.NotFor, !who.Role.includes(required.Role()):
		return accessDeniedError("Permission denied for %s.", who).
			Because("the request requires the role %s, but the caller has the role %s", required.Role(), who.Role).
			Fix("Ask a cluster administrator to do this or to create a token with that role.")
	case !who.IsLimited():
		return nil
	case required == Operators, required == Receivers && who.Role != Receiver:
		return accessDeniedError("Permission denied for %s.", who).
			Because("the request is not allowed for operators that are limited to resource groups").
			Fix("Ask a cluster administrator to do this.")
	}
	if required != Tenants && required != Receivers {
		return nil
	}
	for _, g := range groups {
		if err := who.CheckGroup(g); err != nil {
			return err
		}
	}
	return nil
}

func accessDeniedError(format string, args ...any) *apierror.Error {
	return apierror.New(v1.FailAccessDeniedCommand, format, args...)
}

// Unauthenticated returns the error for a caller that cannot be authenticated.
func Unauthenticated(why string) *apierror.Error {
	// LINBIT's Ansible collection looks for the word "unauthorized".
	return accessDeniedError("Authentication required (401 Unauthorized).").Because("%s", why).
		Fix(`On the controller host, root can use the command line without further setup (use sudo). ` +
			`For a browser or any other user, create a token there with 'holdfast token create NAME'. ` +
			`Paste it into the web UI, or store it in the file named by LS_BEARER_TOKEN_FILE. ` +
			`For the driver of a virtualization platform, run 'holdfast platform setup'.`).
		WithStatus(statusUnauthorized)
}
