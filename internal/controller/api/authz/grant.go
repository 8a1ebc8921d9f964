package authz

import (
	"fmt"
	"strings"
)

// Grant gives a role to people whom the controller does not keep itself: those with a
// certificate or in a directory (LDAP).
type Grant struct {
	// Name is that of a person, "@" with that of a group of the directory, or "*" for all.
	Name   string
	Role   Role
	Groups []string
}

// ParseGrant reads NAME=ROLE, or NAME=operator:GROUP+GROUP with resource groups.
func ParseGrant(s string) (Grant, error) {
	name, rest, ok := strings.Cut(s, "=")
	if name = strings.TrimSpace(name); !ok || name == "" {
		return Grant{}, fmt.Errorf("%q is no grant; write NAME=ROLE, or NAME=operator:GROUP+GROUP", s)
	}
	word, groups, limited := strings.Cut(strings.TrimSpace(rest), ":")
	role, err := ParseRole(word)
	if err != nil {
		return Grant{}, fmt.Errorf("%q: %w", s, err)
	}
	g := Grant{Name: name, Role: role}
	if limited {
		g.Groups = strings.FieldsFunc(groups, func(c rune) bool { return c == '+' })
	}
	return g, CheckRole(role, g.Groups, limited)
}

// CheckRole refuses a limit that would limit nothing.
func CheckRole(role Role, groups []string, limited bool) error {
	switch {
	case limited && role != Operator:
		return fmt.Errorf("only an operator can be limited to resource groups, not a %s", role)
	case limited && len(groups) == 0:
		return fmt.Errorf("the operator is limited to no resource group at all; name one")
	}
	return nil
}

// Resolve gives somebody with a name the role that the grants say: the first that fits, a
// person's own before those of groups. Without any grant all are administrators, as with
// LINSTOR; with some, who is not named has no role.
func Resolve(grants []Grant, name string, groups []string) Who {
	if len(grants) == 0 {
		return Who{Name: name, Role: Administrator}
	}
	wanted := []string{name}
	for _, g := range groups {
		wanted = append(wanted, "@"+g)
	}
	for _, w := range append(wanted, "*") {
		for _, g := range grants {
			if strings.EqualFold(g.Name, w) {
				return Who{Name: name, Role: g.Role, Groups: g.Groups}
			}
		}
	}
	return Who{Name: name}
}
