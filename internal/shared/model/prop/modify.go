package prop

import (
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// Modify returns an object's properties after a change, which is applied completely or not at all. It
// validates all new values, sets them, and then deletes the given keys and namespaces. Deleting a key that is
// not set is not an error. Modify does not modify current, and on success it never returns a nil map.
func Modify(
	class Class, current, override map[string]string, deleteKeys, deleteNamespaces []string,
) (map[string]string, []Change, *apierror.Error) {
	values, warnings, apiErr := checkAll(class, current, override)
	if apiErr != nil {
		return nil, nil, apiErr
	}
	toDelete, apiErr := checkDeletions(class, current, deleteKeys)
	if apiErr != nil {
		return nil, nil, apiErr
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
		prefix, apiErr := NormalizeKey(namespace)
		if apiErr != nil {
			return nil, nil, apiErr
		}
		maps.DeleteFunc(next, func(key, _ string) bool {
			return strings.HasPrefix(key, prefix+"/") && !isReadOnly(class, key)
		})
	}
	// A new object may be the copy of an older, larger object, which must remain restorable. The properties
	// that a request gives to a new object are checked when the request is decoded.
	if apiErr := CheckSize(current, next); apiErr != nil && len(current) > 0 {
		return nil, nil, apiErr
	}
	return next, append(warnings, diff(current, next)...), nil
}

// checkAll validates all new values and returns them under their normalized keys. A read-only key is accepted
// with its current value, because clients send back the properties that they read.
func checkAll(class Class, current, override map[string]string) (map[string]string, []Change, *apierror.Error) {
	values := make(map[string]string, len(override))
	rawKeys := make(map[string]string, len(override))
	var warnings []Change
	var firstErr *apierror.Error
	var otherRejectedKeys []string
	for _, raw := range slices.Sorted(maps.Keys(override)) {
		key, value, warning, apiErr := checkOne(class, current, raw, override[raw])
		if apiErr == nil && rawKeys[key] != "" && values[key] != value {
			apiErr = apierror.New(v1.FailInvalidProp, "Property '%s' is given twice with different values.",
				printable(key)).
				Because("'%s' and '%s' refer to the same key", printable(rawKeys[key]), printable(raw)).
				Fix("Specify it only once.")
		}
		switch {
		case apiErr != nil && firstErr == nil:
			firstErr = apiErr
		case apiErr != nil:
			otherRejectedKeys = append(otherRejectedKeys, "'"+printable(raw)+"'")
		default:
			values[key], rawKeys[key] = value, raw
			if warning != nil {
				warnings = append(warnings, *warning)
			}
		}
	}
	if firstErr != nil && len(otherRejectedKeys) > 0 {
		firstErr.Detail("Also rejected: %s. Nothing was changed.", strings.Join(otherRejectedKeys, ", "))
	}
	if firstErr != nil {
		return nil, nil, firstErr
	}
	return values, warnings, nil
}

func checkOne(class Class, current map[string]string, raw, value string) (string, string, *Change, *apierror.Error) {
	key, apiErr := NormalizeKey(raw)
	if apiErr != nil {
		return "", "", nil, apiErr
	}
	p, ok := Find(class, key)
	if ok && (p.ReadOnlyReason != "" || p.RejectReason != "") {
		if old, set := current[key]; set && old == value {
			return key, value, nil, nil
		}
	}
	if value, apiErr = Check(class, key, value); apiErr != nil {
		return "", "", nil, apiErr
	}
	warning := p.warning(key)
	if p.ReplacedBy != "" {
		key = p.ReplacedBy
	}
	return key, value, warning, nil
}

// warning returns the warning for setting key, or nil if the property has an effect.
func (p *Property) warning(key string) *Change {
	if p.NoEffect == "" {
		return nil
	}
	return &Change{Op: NoEffect, Key: key, advice: p.NoEffect}
}

// Warnings returns the warnings that Modify would report for the properties of a new object. It is needed
// because the response to a creation does not list property changes.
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
		key, apiErr := NormalizeKey(raw)
		if apiErr != nil {
			continue
		}
		out = append(out, key)
		p, ok := Find(class, key)
		if !ok {
			continue
		}
		if _, set := current[key]; set && p.ReadOnlyReason != "" {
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
	return ok && p.ReadOnlyReason != ""
}
