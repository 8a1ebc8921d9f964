// Package authz decides who may do what: a caller has a role, every call of the API
// needs one, and Judge compares them. How a caller is known is the matter of package
// door; what is decided here holds for every way in.
//
// Invariant: a call that has no row in the table is for administrators alone.
package authz

import (
	"fmt"
	"slices"
	"strings"
)

// Role is a set of permissions. A higher role includes the lower roles, except that
// only Administrator includes PoolCreator.
type Role int

// The roles. An operator may be limited to resource groups, see Who.
const (
	Nobody Role = iota
	Reader
	// PoolCreator is a reader that may also create storage pools, for agents that run on every node.
	PoolCreator
	Operator
	// Provisioner is an operator that also manages resource groups, remotes and backups, as the CSI driver does.
	Provisioner
	Administrator
)

// names are the roles as users write them.
var names = map[Role]string{Reader: "reader", PoolCreator: "pool-creator", Operator: "operator", Provisioner: "provisioner", Administrator: "administrator"}

// String is the role as users write it.
func (r Role) String() string {
	if n, ok := names[r]; ok {
		return n
	}
	return "nobody"
}

// includes reports whether r may make the calls that need another role.
func (r Role) includes(needed Role) bool {
	if needed == PoolCreator {
		return r == PoolCreator || r == Administrator
	}
	return r >= needed
}

// ParseRole reads a role; without regard to case.
func ParseRole(s string) (Role, error) {
	for r, n := range names {
		if strings.EqualFold(n, s) {
			return r, nil
		}
	}
	return Nobody, fmt.Errorf("%q is not a role; use reader, pool-creator, operator, provisioner or administrator", s)
}

// Who is somebody who calls.
type Who struct {
	// Name says who it is, for the journal and the audit log; empty is somebody unknown.
	Name string
	Role Role
	// Groups are the resource groups that an operator is limited to, such as those of a
	// tenant; empty is no limit.
	Groups []string
}

// limited tells whether somebody may only touch what is in some resource groups.
func (w Who) limited() bool { return w.Role == Operator && len(w.Groups) > 0 }

// owns tells whether a resource group is one of those that somebody is limited to.
func (w Who) owns(group string) bool {
	return slices.ContainsFunc(w.Groups, func(g string) bool { return strings.EqualFold(g, group) })
}

// String is the name, for people.
func (w Who) String() string {
	if w.Name == "" {
		return "somebody unknown"
	}
	return w.Name
}
