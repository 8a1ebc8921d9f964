package prop

import (
	"slices"
	"strconv"
	"strings"
)

// Level holds the properties of one object in an inheritance chain.
type Level struct {
	Class Class
	// Name is the display name of the object.
	Name string
	// Node is set for objects that are located on a node: replicas, volumes and storage pools.
	Node string
	// Volume is the number of a volume, volume definition or volume group.
	Volume int
	Props  map[string]string
}

// Setting is a property value and the object on which it is set.
type Setting struct {
	Value string
	Level
}

// Effective is the effective value of a property and the values that it overrides, most specific first.
type Effective struct {
	Setting
	Overridden []Setting
}

// Get returns the effective value of key, which is the value of the first level that has the key.
func Get(key string, levels ...Level) (string, bool) {
	for i := range levels {
		if v, ok := levels[i].Props[key]; ok {
			return v, true
		}
	}
	return "", false
}

// Bool is like Get for a boolean. It returns fallback if no level has the key or the effective value is not a
// boolean.
func Bool(key string, fallback bool, levels ...Level) bool {
	v, _ := Get(key, levels...)
	if b, ok := ParseBool(v); ok {
		return b
	}
	return fallback
}

// Int is like Get for an integer. It returns fallback if no level has the key or the effective value is not
// an integer.
func Int(key string, fallback int, levels ...Level) int {
	v, _ := Get(key, levels...)
	if n, err := strconv.Atoi(v); err == nil {
		return n
	}
	return fallback
}

// Resolve returns the effective value of key, the object on which it is set, and the values that it
// overrides.
func Resolve(key string, levels ...Level) (Effective, bool) {
	var out Effective
	found := false
	for i := range levels {
		v, ok := levels[i].Props[key]
		if !ok {
			continue
		}
		f := Setting{Value: v, Level: levels[i]}
		if !found {
			out.Setting, found = f, true
			continue
		}
		out.Overridden = append(out.Overridden, f)
	}
	return out, found
}

// FirstNonEmpty is like Get but skips levels whose value is empty. It returns "" if no level has a value.
func FirstNonEmpty(key string, levels ...Level) string {
	for i := range levels {
		if v := levels[i].Props[key]; v != "" {
			return v
		}
	}
	return ""
}

// Merge returns the effective value of every key that starts with one of the prefixes, or nil if there
// is no such key.
func Merge(prefixes []string, levels ...Level) map[string]string {
	var out map[string]string
	for _, level := range slices.Backward(levels) {
		for key, value := range level.Props {
			if !slices.ContainsFunc(prefixes, func(p string) bool { return key != p && strings.HasPrefix(key, p) }) {
				continue
			}
			if out == nil {
				out = map[string]string{}
			}
			out[key] = value
		}
	}
	return out
}

// IsTrue reports whether a property value is "true" or "yes", ignoring case.
func IsTrue(value string) bool {
	b, _ := ParseBool(value)
	return b
}

// IsFalse reports whether a property value is "false" or "no", ignoring case. An empty value is neither
// true nor false.
func IsFalse(value string) bool {
	b, ok := ParseBool(value)
	return ok && !b
}
