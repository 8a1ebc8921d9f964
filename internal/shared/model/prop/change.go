package prop

import (
	"maps"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// Op is the kind of a property change.
type Op int

// Kinds of property changes.
const (
	Set Op = iota
	Replaced
	Deleted
	// NoEffect is not a change but a warning about a key in the request.
	NoEffect
)

// Change is the effect of a modification on one property.
type Change struct {
	Op  Op
	Key string
	// Old and New are empty if the property was not set before or is not set afterwards.
	Old, New string
	advice   string
}

// RC returns the change as an entry of an API response. It never includes values.
func (c Change) RC() v1.ApiCallRc {
	switch c.Op {
	case NoEffect:
		return v1.ApiCallRc{
			RetCode:    v1.WarnDeprecated,
			Message:    "Property '" + c.Key + "' is stored, but Holdfast does not use it.",
			Correction: c.advice,
		}
	case Deleted:
		return v1.ApiCallRc{RetCode: v1.Modified, Message: "Property '" + c.Key + "' deleted."}
	case Replaced:
		return v1.ApiCallRc{RetCode: v1.Modified, Message: "Property '" + c.Key + "' changed."}
	}
	return v1.ApiCallRc{RetCode: v1.Modified, Message: "Property '" + c.Key + "' set."}
}

// diff returns the changes from old to next, sorted by key.
func diff(old, next map[string]string) []Change {
	keys := make([]string, 0, len(next))
	for key, value := range next {
		if before, had := old[key]; !had || before != value {
			keys = append(keys, key)
		}
	}
	for key := range maps.Keys(old) {
		if _, kept := next[key]; !kept {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	var out []Change
	for _, key := range keys {
		before, had := old[key]
		value, has := next[key]
		c := Change{Op: Set, Key: key, Old: before, New: value}
		switch {
		case !has:
			c.Op = Deleted
		case had:
			c.Op = Replaced
		}
		out = append(out, c)
	}
	return out
}
