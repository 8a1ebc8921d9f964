package authz

import (
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// unauthorized is the HTTP status that asks for credentials.
const unauthorized = 401

// Judge tells whether somebody may make a call, named by its route such as
// "PUT /v1/nodes/{node}". groups are the resource groups of all that the call concerns or
// has changed; they count for operators that are limited to some. The error says what
// would be needed.
func Judge(who Who, route string, groups ...string) error {
	need := needOf(route)
	switch {
	case need == public:
		return nil
	case who.Role == Nobody:
		return Unknown("the request has no credentials")
	case !who.Role.includes(need.role()):
		return denied("%s may not do this.", who).Because("it takes the role %s, and the caller has the role %s", need.role(), who.Role).
			Fix("Ask an administrator of the cluster to do it, or for a token with that role.")
	case !who.limited():
		return nil
	case need == operator:
		return denied("%s may not do this.", who).Because("it concerns more than the resource groups of one operator").
			Fix("Ask an administrator of the cluster to do it.")
	}
	if need != tenant {
		return nil
	}
	for _, g := range groups {
		if !who.owns(g) {
			return denied("%s may change nothing in resource group '%s'.", who, g).Because("it is an operator of other resource groups").
				Fix("Name an object of your own resource groups, or ask an administrator of the cluster.").Ref("RscGrp", g)
		}
	}
	return nil
}

func denied(format string, args ...any) *apierror.Error {
	return apierror.New(v1.FailAccessDeniedCommand, format, args...)
}

// Unknown is the answer to somebody whom the controller does not know.
func Unknown(why string) *apierror.Error {
	return denied("The controller does not know who you are.").Because("%s", why).
		Fix("On the controller's host, the command line of root needs nothing more (use sudo). For a browser or anybody else, make a token there with " +
			"'linstor token create NAME'; paste it into the page, or put it into a file that LS_BEARER_TOKEN_FILE names, or into /var/lib/linstor.d/auth.json as {\"token\": \"...\"}. " +
			"To let everybody in instead, set 'mode = \"open\"' in the section [access] of the controller's linstor.toml.").
		WithStatus(unauthorized)
}
