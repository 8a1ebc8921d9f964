// Package authz implements role-based access control. Every caller has a role, every API endpoint requires a
// role, and Authorize compares the two. Package authn identifies the caller; the decisions made here apply to
// every authentication method.
//
// Invariant: an endpoint that declares no access is restricted to administrators.
package authz

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Role is a set of permissions. A higher role includes the lower roles, except that
// only Administrator includes PoolCreator and Platform, and only Operator and higher roles include Receiver.
type Role int

// Roles. NoRole has no permissions. An operator may be limited to resource groups; see Principal.
const (
	NoRole Role = iota
	// Receiver may only ship snapshots into its resource groups, for the controller of another cluster.
	Receiver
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
	Receiver:      "receiver",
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
	switch needed {
	case PoolCreator:
		return r == PoolCreator || r == Administrator
	case Receiver:
		return r == Receiver || r >= Operator
	default:
		return r >= needed
	}
}

// ParseRole parses a role name, ignoring case.
func ParseRole(s string) (Role, error) {
	for r, n := range roleNames {
		if strings.EqualFold(n, s) {
			return r, nil
		}
	}
	return NoRole, fmt.Errorf(
		"unknown role %q; use receiver, reader, pool-creator, platform, operator, provisioner or administrator", s)
}

// Principal is the identity and role of a caller.
type Principal struct {
	// Name identifies the caller in the journal and the audit log. It is empty for an anonymous caller.
	Name string
	Role Role
	// Groups are the resource groups that an operator or a receiver is limited to, such as those of a tenant. An
	// empty list means no limit.
	Groups []string
	// Expires is when the credentials expire; nil if they do not.
	Expires *time.Time
}

// IsLimited reports whether the caller is limited to specific resource groups.
func (w Principal) IsLimited() bool {
	return w.Role == Receiver || (w.Role == Operator && len(w.Groups) > 0)
}

// CheckGroup returns an error if the caller is limited to other resource groups.
func (w Principal) CheckGroup(group string) error {
	if !w.IsLimited() || slices.ContainsFunc(w.Groups, func(g string) bool { return strings.EqualFold(g, group) }) {
		return nil
	}
	return accessDeniedError("Permission denied for %s.", w).
		Because("the request refers to an object outside of the resource groups %s", strings.Join(w.Groups, ", ")).
		Fix("Specify an object in your own resource groups, or ask a cluster administrator.")
}

// String returns the name of the caller for use in messages.
func (w Principal) String() string {
	if w.Name == "" {
		return "anonymous user"
	}
	return w.Name
}
