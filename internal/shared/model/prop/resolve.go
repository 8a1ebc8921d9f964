package prop

import (
	"slices"
	"strconv"
	"strings"
)

// Level is the properties of one object in a chain of inheritance.
type Level struct {
	Class Class
	// Name is the object as users know it.
	Name string
	// Node is set for objects on one node: replicas, volumes and storage pools.
	Node string
	// Volume is the number of a volume, volume definition or volume group.
	Volume int
	Props  map[string]string
}

// Found is a value with the object it comes from.
type Found struct {
	Value string
	Level
}

// Effective is the value that counts, and those it hides, closest first.
type Effective struct {
	Found
	Overridden []Found
}

// Get finds the value that counts: that of the first level that has the key.
func Get(key string, levels ...Level) (string, bool) {
	for i := range levels {
		if v, ok := levels[i].Props[key]; ok {
			return v, true
		}
	}
	return "", false
}

// Bool is Get for a truth; fallback is used where no level has the key or the value
// that counts is none.
func Bool(key string, fallback bool, levels ...Level) bool {
	v, _ := Get(key, levels...)
	if truth, ok := ParseBool(v); ok {
		return truth
	}
	return fallback
}

// Int is Get for a whole number; fallback is used where no level has the key or the
// value that counts is none.
func Int(key string, fallback int, levels ...Level) int {
	v, _ := Get(key, levels...)
	if n, err := strconv.Atoi(v); err == nil {
		return n
	}
	return fallback
}

// Resolve finds the value that counts, where it comes from, and what it hides.
func Resolve(key string, levels ...Level) (Effective, bool) {
	var out Effective
	found := false
	for i := range levels {
		v, ok := levels[i].Props[key]
		if !ok {
			continue
		}
		f := Found{Value: v, Level: levels[i]}
		if !found {
			out.Found, found = f, true
			continue
		}
		out.Overridden = append(out.Overridden, f)
	}
	return out, found
}

// NonEmpty is like Get but skips levels whose value is empty. It returns "" if no level has a value.
func NonEmpty(key string, levels ...Level) string {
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
	for i := len(levels) - 1; i >= 0; i-- {
		for key, value := range levels[i].Props {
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
	truth, _ := ParseBool(value)
	return truth
}

// IsFalse reports whether a property value is "false" or "no", ignoring case. An empty value is neither
// true nor false.
func IsFalse(value string) bool {
	truth, ok := ParseBool(value)
	return ok && !truth
}
