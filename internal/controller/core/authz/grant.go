package authz

import (
	"fmt"
	"slices"
	"strings"
)

// Grant assigns a role to users that the controller does not store itself: those that authenticate with a
// client certificate or an LDAP password. It is unrelated to the destructive-action grants of instructions.
type Grant struct {
	// Name is a user name, "@" followed by the DN of an LDAP group, or "*" for all users.
	Name   string
	Role   Role
	Groups []string
}

// ParseGrant parses NAME=ROLE, or NAME=operator:GROUP+GROUP for an operator that is limited to resource
// groups.
func ParseGrant(s string) (Grant, error) {
	separator := strings.LastIndex(s, "=") // the name may be a DN
	name, rest := strings.TrimSpace(s[:max(separator, 0)]), s[separator+1:]
	if name == "" || name == "@" {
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

// LDAPGroup returns the name of the LDAP group to which the grant applies, if it applies to one.
func (g Grant) LDAPGroup() (name string, ok bool) { return strings.CutPrefix(g.Name, "@") }

// Resolve returns the principal for an authenticated user. The first grant for the user applies, or else the first
// for one of the user's groups, or else the first for all users. If there are no grants, every user is an
// administrator, as in LINSTOR. Otherwise a user that matches no grant has no role.
func Resolve(grants []Grant, name string, groups []string) Principal {
	if len(grants) == 0 {
		return Principal{Name: name, Role: Administrator}
	}
	forUser := func(g Grant) bool {
		_, isGroup := g.LDAPGroup()
		return !isGroup && strings.EqualFold(g.Name, name)
	}
	forGroup := func(g Grant) bool {
		group, isGroup := g.LDAPGroup()
		return isGroup && slices.ContainsFunc(groups, func(own string) bool { return strings.EqualFold(own, group) })
	}
	forAll := func(g Grant) bool { return g.Name == "*" }
	for _, matches := range []func(Grant) bool{forUser, forGroup, forAll} {
		if i := slices.IndexFunc(grants, matches); i >= 0 {
			return Principal{Name: name, Role: grants[i].Role, Groups: grants[i].Groups}
		}
	}
	return Principal{Name: name}
}
