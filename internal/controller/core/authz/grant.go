package authz

import (
	"fmt"
	"strings"
)

// Grant assigns a role to users that the controller does not store itself: those that authenticate with a
// client certificate or an LDAP password. It is unrelated to the destructive-action grants of instructions.
type Grant struct {
	// Name is a user name, "@" followed by the name of an LDAP group, or "*" for all users.
	Name   string
	Role   Role
	Groups []string
}

// ParseGrant parses NAME=ROLE, or NAME=operator:GROUP+GROUP for an operator that is limited to resource
// groups.
func ParseGrant(s string) (Grant, error) {
	name, rest, ok := strings.Cut(s, "=")
	if name = strings.TrimSpace(name); !ok || name == "" {
		return Grant{}, fmt.Errorf("invalid grant %q; use NAME=ROLE or NAME=operator:GROUP+GROUP", s)
	}
	roleName, groups, limited := strings.Cut(strings.TrimSpace(rest), ":")
	role, err := ParseRole(roleName)
	if err != nil {
		return Grant{}, fmt.Errorf("%q: %w", s, err)
	}
	g := Grant{Name: name, Role: role}
	if limited {
		g.Groups = strings.FieldsFunc(groups, func(c rune) bool { return c == '+' })
	}
	return g, CheckRole(role, g.Groups, limited)
}

// CheckRole rejects a resource group limit that is empty, is missing on Receiver, or is set on a role other than
// Operator and Receiver.
func CheckRole(role Role, groups []string, limited bool) error {
	switch {
	case limited && role != Operator && role != Receiver:
		return fmt.Errorf("only an operator or a receiver can be limited to resource groups, not a %s", role)
	case (limited || role == Receiver) && len(groups) == 0:
		return fmt.Errorf("the list of the %s's resource groups is empty; specify at least one group", role)
	}
	return nil
}

// Resolve returns the principal for an authenticated user. The first matching grant applies, and grants for
// the user take precedence over grants for groups. If there are no grants, every user is an administrator, as
// in LINSTOR. Otherwise a user that matches no grant has no role.
func Resolve(grants []Grant, name string, groups []string) Principal {
	if len(grants) == 0 {
		return Principal{Name: name, Role: Administrator}
	}
	candidates := []string{name}
	for _, g := range groups {
		candidates = append(candidates, "@"+g)
	}
	for _, candidate := range append(candidates, "*") {
		for _, g := range grants {
			if strings.EqualFold(g.Name, candidate) {
				return Principal{Name: name, Role: g.Role, Groups: g.Groups}
			}
		}
	}
	return Principal{Name: name}
}
