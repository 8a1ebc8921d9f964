package config

import (
	"slices"
	"strings"
	"testing"
)

func TestListItemsKeepTheirCommas(t *testing.T) {
	const array = `["@cn=ops,dc=example=administrator", "*=reader"]`
	want := []string{"@cn=ops,dc=example=administrator", "*=reader"}
	for name, in := range map[string]Input{
		"file":        input(controllerFile, "[access]\nroles = "+array, nil),
		"environment": input(controllerFile, "", map[string]string{"HOLDFAST_ACCESS_ROLES": array}),
		"option":      input(controllerFile, "", nil, "--set", "access.roles="+array),
	} {
		c, err := LoadController(in)
		if err != nil || !slices.Equal(c.Access.Roles, want) {
			t.Errorf("%s: got %q, %v", name, c.Access.Roles, err)
		}
	}
}

func TestListSurvivesFormatting(t *testing.T) {
	for _, items := range [][]string{nil, {"a", "b"}, {"[::1]", "b"}, {"a,b"}, {"a", ""}, {`["a"]`}, {"[]"}} {
		if got, ok := parseList(formatList(items)); !ok || !slices.Equal(got, items) {
			t.Errorf("%q became %q", items, got)
		}
	}
}

func TestMalformedArrayIsRefused(t *testing.T) {
	_, err := LoadController(input(controllerFile, "", map[string]string{"HOLDFAST_ACCESS_ROLES": `["a=reader",`}))
	if err == nil || !strings.Contains(err.Error(), "is not a list of strings") {
		t.Errorf("got %v", err)
	}
}
