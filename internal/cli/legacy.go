package cli

import (
	"maps"
	"slices"
)

// LegacyProp is a property in the v0 output format.
type LegacyProp struct {
	Key   string `json:"key"`
	Value string `json:"value"`
}

// LegacyProps converts properties to the v0 output format.
func LegacyProps(props map[string]string) []LegacyProp {
	var list []LegacyProp
	for _, k := range slices.Sorted(maps.Keys(props)) {
		list = append(list, LegacyProp{k, props[k]})
	}
	return list
}
