package ldap

import (
	"errors"
	"fmt"
	"strings"

	"github.com/go-ldap/ldap/v3"
)

// GroupDN returns the distinguished name of a group in the spelling that Authenticate uses. name is a DN, or the
// common name of an entry directly below base. A common name alone identifies no group: a user who may create one
// anywhere in the directory could reuse the name.
func GroupDN(name, base string) (string, error) {
	if !strings.Contains(name, "=") {
		if base == "" {
			return "", errors.New(`a group needs its DN, as in "@cn=staff,ou=groups,dc=example,dc=com", ` +
				`unless ldap.group_base is set`)
		}
		name = "cn=" + ldap.EscapeDN(name) + "," + base
	}
	dn, err := ldap.ParseDN(name)
	if err != nil {
		return "", fmt.Errorf(`%q is not a DN such as "cn=staff,ou=groups,dc=example,dc=com": %w`, name, err)
	}
	return dn.String(), nil
}

// groupsOf returns the distinguished names of the user's groups.
func groupsOf(e *ldap.Entry) []string {
	if e == nil {
		return nil
	}
	var out []string
	for _, g := range e.GetEqualFoldAttributeValues("memberOf") {
		if dn, err := GroupDN(g, ""); err == nil {
			out = append(out, dn)
		}
	}
	return out
}
