package page

import (
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// originalPrefix starts the name of the hidden field that holds the value with which a field was first shown.
const originalPrefix = "was-"

// editFields returns the fields of a form that edits an object. The form remembers their values, so that its request
// can be limited to what the user has changed, and does not revert what someone else has changed in the meantime.
func editFields(fields ...Field) []Field {
	out := slices.Clone(fields)
	for _, f := range fields {
		if f.Kind != "hidden" {
			out = append(out, Field{Name: originalPrefix + f.Name, Kind: "hidden", Value: f.Value})
		}
	}
	return out
}

// isEdited reports whether the user has changed one of the named fields of editFields.
func isEdited(v url.Values, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		return v.Has(name) && strings.TrimSpace(v.Get(name)) != v.Get(originalPrefix+name)
	})
}

// checkEdited rejects a form of editFields in which nothing was changed.
func checkEdited(v url.Values) []FieldError {
	for name := range v {
		if field, ok := strings.CutPrefix(name, originalPrefix); ok && isEdited(v, field) {
			return nil
		}
	}
	return []FieldError{{Message: "All fields have their previous values. Change at least one."}}
}

// edited returns the value of a field, or nil if the user has not changed it.
func (o *options) edited(name string) *string {
	if !isEdited(o.values, name) {
		return nil
	}
	value := strings.TrimSpace(o.values.Get(name))
	o.args = append(o.args, "--"+name, value)
	return &value
}

// editedText is like edited for a setting that the API cannot remove, because "" leaves it unchanged.
func (o *options) editedText(name, ifEmptied string) string {
	value := o.edited(name)
	if value == nil {
		return ""
	}
	if *value == "" {
		o.invalid = append(o.invalid, FieldError{name, ifEmptied})
	}
	return *value
}

// editedCount is like edited for a number. An emptied field gives the number none, or noneArg on the command line.
func (o *options) editedCount(name string, none int32, noneArg string) *int32 {
	if !isEdited(o.values, name) {
		return nil
	}
	if n := o.count(name); n != nil {
		return n
	}
	o.args = append(o.args, "--"+name, noneArg)
	return &none
}

// countField returns a field for an optional number.
func countField[T int | int32](name, label, help string, value *T) Field {
	out := Field{Name: name, Label: label, Kind: "text", Help: help}
	if value != nil {
		out.Value = strconv.Itoa(int(*value))
	}
	return out
}

// splitList splits a list that is separated by commas or spaces. The result is never nil.
func splitList(text string) []string {
	return append([]string{}, strings.Fields(strings.ReplaceAll(text, ",", " "))...)
}
