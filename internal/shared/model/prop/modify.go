package prop

import (
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// Modify returns an object's properties after a change, which is applied completely or not at all. It
// validates all new values, sets them, and then deletes the given keys and namespaces. Deleting a key that is
// not set is not an error. Modify does not modify current, and on success it never returns a nil map.
func Modify(
	class Class, current, override map[string]string, deleteKeys, deleteNamespaces []string,
) (map[string]string, []Change, *apierror.Error) {
	values, warnings, f := checkAll(class, current, override)
	if f != nil {
		return nil, nil, f
	}
	toDelete, f := checkDeletions(class, current, deleteKeys)
	if f != nil {
		return nil, nil, f
	}
	next := maps.Clone(current)
	if next == nil {
		next = map[string]string{}
	}
	maps.Copy(next, values)
	for _, key := range toDelete {
		delete(next, key)
	}
	for _, namespace := range deleteNamespaces {
		prefix, f := NormalizeKey(namespace)
		if f != nil {
			return nil, nil, f
		}
		maps.DeleteFunc(next, func(key, _ string) bool {
			return strings.HasPrefix(key, prefix+"/") && !isReadOnly(class, key)
		})
	}
	return next, append(warnings, diff(current, next)...), nil
}

// checkAll validates all new values and returns them under their normalized keys. A read-only key is accepted
// with its current value, because clients send back the properties that they read.
func checkAll(class Class, current, override map[string]string) (map[string]string, []Change, *apierror.Error) {
	values := make(map[string]string, len(override))
	rawKeys := make(map[string]string, len(override))
	var warnings []Change
	var first *apierror.Error
	var others []string
	for _, raw := range slices.Sorted(maps.Keys(override)) {
		key, value, warning, f := checkOne(class, current, raw, override[raw])
		if f == nil && rawKeys[key] != "" && values[key] != value {
			f = apierror.New(v1.FailInvalidProp, "Property '%s' is given twice with different values.", printable(key)).
				Because("'%s' and '%s' refer to the same key", printable(rawKeys[key]), printable(raw)).
				Fix("Specify it only once.")
		}
		switch {
		case f != nil && first == nil:
			first = f
		case f != nil:
			others = append(others, "'"+printable(raw)+"'")
		default:
			values[key], rawKeys[key] = value, raw
			if warning != nil {
				warnings = append(warnings, *warning)
			}
		}
	}
	if first != nil && len(others) > 0 {
		first.Detail("Also rejected: %s. Nothing was changed.", strings.Join(others, ", "))
	}
	if first != nil {
		return nil, nil, first
	}
	return values, warnings, nil
}

func checkOne(class Class, current map[string]string, raw, value string) (string, string, *Change, *apierror.Error) {
	key, f := NormalizeKey(raw)
	if f != nil {
		return "", "", nil, f
	}
	p, ok := Find(class, key)
	if ok && (p.ReadOnly != "" || p.Rejected != "") {
		if old, set := current[key]; set && old == value {
			return key, value, nil, nil
		}
	}
	if value, f = Check(class, key, value); f != nil {
		return "", "", nil, f
	}
	warning := p.warning(key)
	if p.ReplacedBy != "" {
		key = p.ReplacedBy
	}
	return key, value, warning, nil
}

// warning returns the warning for setting key, or nil if the property has an effect.
func (p *Property) warning(key string) *Change {
	if p.Deprecated == "" {
		return nil
	}
	return &Change{Op: Deprecated, Key: key, advice: p.Deprecated}
}

// Warnings returns the warnings of Modify for the properties of a new object, whose response does
// not list the changes.
func Warnings(class Class, props map[string]string) []v1.ApiCallRc {
	var out []v1.ApiCallRc
	for _, raw := range slices.Sorted(maps.Keys(props)) {
		if _, _, warning, _ := checkOne(class, nil, raw, props[raw]); warning != nil {
			out = append(out, warning.RC())
		}
	}
	return out
}

// checkDeletions returns the keys to delete. A renamed key is returned under both names.
func checkDeletions(class Class, current map[string]string, keys []string) ([]string, *apierror.Error) {
	var out []string
	for _, raw := range keys {
		key, f := NormalizeKey(raw)
		if f != nil {
			continue
		}
		out = append(out, key)
		p, ok := Find(class, key)
		if !ok {
			continue
		}
		if _, set := current[key]; set && p.ReadOnly != "" {
			return nil, readOnlyError(p, class, key)
		}
		if p.ReplacedBy != "" {
			out = append(out, p.ReplacedBy)
		}
	}
	return out, nil
}

func isReadOnly(class Class, key string) bool {
	p, ok := Find(class, key)
	return ok && p.ReadOnly != ""
}
