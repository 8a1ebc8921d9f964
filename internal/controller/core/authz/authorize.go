package authz

import (
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// statusUnauthorized is the HTTP status that asks for credentials.
const statusUnauthorized = 401

// Authorize returns an error unless the caller may use a route such as "PUT /v1/nodes/{node}". The groups are
// the resource groups of all objects that the request refers to or has changed; they matter only for
// callers that are limited to resource groups. The error names the missing permission.
func Authorize(who Principal, route string, groups ...string) error {
	required := requiredLevel(route)
	switch {
	case required == public:
		return nil
	case who.Role == NoRole && who.Name != "":
		return Unauthenticated("'" + who.Name + "' has no role in the controller's setting access.roles")
	case who.Role == NoRole:
		return Unauthenticated("the request has no credentials")
	case who.Role == Platform && isForPlatforms(route), who.Role == Receiver && route == clusterIDRoute:
		return nil
	case !who.Role.includes(required.role()):
		return accessDeniedError("Permission denied for %s.", who).
			Because("the request requires the role %s, but the caller has the role %s", required.role(), who.Role).
			Fix("Ask a cluster administrator to do this or to create a token with that role.")
	case !who.IsLimited():
		return nil
	case required == operator, required == receiver && who.Role != Receiver:
		return accessDeniedError("Permission denied for %s.", who).
			Because("the request is not allowed for operators that are limited to resource groups").
			Fix("Ask a cluster administrator to do this.")
	}
	if required != tenant && required != receiver {
		return nil
	}
	for _, g := range groups {
		if err := who.CheckGroup(g); err != nil {
			return err
		}
	}
	return nil
}

// clusterIDRoute is where a sending cluster reads the ID of this cluster. A receiver gets no other property.
const clusterIDRoute = "GET /v1/controller/properties"

// isForPlatforms reports whether the drivers of virtualization platforms need a route that readers may not use.
func isForPlatforms(route string) bool {
	_, path, _ := strings.Cut(route, " ")
	const group = "/v1/resource-groups/{resource_group}"
	switch path {
	case "/v1/resource-groups", group, group + "/volume-groups", group + "/volume-groups/{volume_number}":
		return true
	}
	return requiredLevel(route) == tenant && !strings.HasSuffix(path, "/doctor")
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
