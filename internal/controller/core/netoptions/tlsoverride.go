package netoptions

import (
	"fmt"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// maxNamedOverrides limits the length of a warning.
const maxNamedOverrides = 10

// TLSOverrideWarnings warns if the properties in set turn TLS on, but levels with precedence turn it off. They were
// set on the definition, or without one on the group, or without either on the controller.
func TLSOverrideWarnings(w *model.World, set map[string]string, group, definition string) []v1.ApiCallRc {
	if !prop.IsTrue(set[keyTLS]) {
		return nil
	}
	names := levelsWithoutTLS(w, group, definition)
	if len(names) == 0 {
		return nil
	}
	if more := len(names) - maxNamedOverrides; more > 0 {
		names = append(names[:maxNamedOverrides], fmt.Sprintf("and %d more", more))
	}
	return []v1.ApiCallRc{{RetCode: v1.MaskWarn,
		Message:    "Replication stays unencrypted where " + keyTLS + " is overridden.",
		Cause:      "It is set to no on " + strings.Join(names, ", ") + ".",
		Correction: "Delete the property there, with 'set-property' and no value."}}
}

func levelsWithoutTLS(w *model.World, group, definition string) (names []string) {
	add := func(props map[string]string, group, definition, a, b string) {
		if value, isSet := props[keyTLS]; isSet && !prop.IsTrue(value) {
			setting, _ := prop.Resolve(keyTLS, propLevels(w, group, definition, a, b)...)
			names = append(names, setting.Name)
		}
	}
	if definition == "" {
		for g := range w.Groups.All {
			if group == "" {
				add(g.Props, g.Name, "", "", "")
			}
		}
		for c := range w.NodeConns.All {
			add(c.Props, "", "", c.A, c.B)
		}
	}
	matches := func(filter, name string) bool { return filter == "" || model.Key(filter) == model.Key(name) }
	for d := range w.Definitions.All {
		if !matches(group, d.Group) || !matches(definition, d.Name) {
			continue
		}
		add(d.Props, "", d.Name, "", "")
		for c := range w.ResourceConns.Under(d.Name) {
			if value, isSet := c.Props[keyTLS]; isSet && !prop.IsTrue(value) {
				names = append(names, fmt.Sprintf("the connection of '%s' between '%s' and '%s'", d.Name, c.A, c.B))
			}
		}
	}
	return names
}
