// Package authz implements role-based access control. Every caller has a role, every API endpoint requires a
// role, and Authorize compares the two. Package authn identifies the caller; the decisions made here apply to
// every authentication method.
//
// Invariant: an endpoint that is not listed in the route table is restricted to administrators.
package authz

import (
	"fmt"
	"slices"
	"strings"
)

// Role is a set of permissions. A higher role includes the lower roles, except that
// only Administrator includes PoolCreator and Platform.
type Role int

// Roles. NoRole has no permissions. An operator may be limited to resource groups; see Principal.
const (
	NoRole Role = iota
	Reader
	// PoolCreator is a reader that may also create storage pools, for agents that run on every node.
	PoolCreator
	// Platform manages volumes and resource groups for a hypervisor's driver, but no backups or gateway targets.
	Platform
	Operator
	// Provisioner is an operator that also manages resource groups, remotes and backups, as the CSI driver does.
	Provisioner
	Administrator
)

// roleNames maps each role to its name in configuration files and on the command line.
var roleNames = map[Role]string{
	Reader:        "reader",
	PoolCreator:   "pool-creator",
	Platform:      "platform",
	Operator:      "operator",
	Provisioner:   "provisioner",
	Administrator: "administrator",
}

// String returns the name of the role.
func (r Role) String() string {
	if n, ok := roleNames[r]; ok {
		return n
	}
	return "none"
}

// includes reports whether r may call the endpoints that require the needed role.
func (r Role) includes(needed Role) bool {
	if needed == PoolCreator {
		return r == PoolCreator || r == Administrator
	}
	return r >= needed
}

// ParseRole parses a role name, ignoring case.
func ParseRole(s string) (Role, error) {
	for r, n := range roleNames {
		if strings.EqualFold(n, s) {
			return r, nil
		}
	}
	return NoRole, fmt.Errorf(
		"unknown role %q; use reader, pool-creator, platform, operator, provisioner or administrator", s)
}

// Principal is the identity and role of a caller.
type Principal struct {
	// Name identifies the caller in the journal and the audit log. It is empty for an anonymous caller.
	Name string
	Role Role
	// Groups are the resource groups that an operator is limited to, for example the groups of a tenant. An
	// empty list means no limit.
	Groups []string
}

// isLimited reports whether the caller is an operator that is limited to specific resource groups.
func (w Principal) isLimited() bool { return w.Role == Operator && len(w.Groups) > 0 }

// owns reports whether group is among the resource groups that the caller is limited to.
func (w Principal) owns(group string) bool {
	return slices.ContainsFunc(w.Groups, func(g string) bool { return strings.EqualFold(g, group) })
}

// String returns the name of the caller for use in messages.
func (w Principal) String() string {
	if w.Name == "" {
		return "anonymous user"
	}
	return w.Name
}
