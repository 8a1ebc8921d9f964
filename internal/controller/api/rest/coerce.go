package rest

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
)

var unmarshalerType = reflect.TypeFor[json.Unmarshaler]()

// coerce re-encodes a JSON document with each scalar converted to the form that type t expects. Clients send
// 8192 as "8192" or 8192.0, true as "true", and strings as numbers. A value that cannot be converted is left
// for the decoder to reject.
func coerce(data []byte, t reflect.Type) ([]byte, error) {
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.UseNumber()
	var tree any
	if err := dec.Decode(&tree); err != nil {
		return nil, err
	}
	return json.Marshal(coerceValue(tree, t))
}

func coerceValue(v any, t reflect.Type) any {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if reflect.PointerTo(t).Implements(unmarshalerType) {
		return v
	}
	switch v := v.(type) {
	case map[string]any:
		for key, e := range v {
			if et := memberType(t, key); et != nil {
				v[key] = coerceValue(e, et)
			}
		}
		return v
	case []any:
		if t.Kind() == reflect.Slice || t.Kind() == reflect.Array {
			for i := range v {
				v[i] = coerceValue(v[i], t.Elem())
			}
		}
		return v
	case nil:
		return v
	}
	return coerceScalar(v, t.Kind())
}

// memberType returns the type of the value stored under key in an object of type t, or nil if there is no
// such member.
func memberType(t reflect.Type, key string) reflect.Type {
	switch t.Kind() {
	case reflect.Map:
		return t.Elem()
	case reflect.Struct:
		for _, f := range reflect.VisibleFields(t) {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if name == "" {
				name = f.Name
			}
			if f.IsExported() && strings.EqualFold(name, key) {
				return f.Type
			}
		}
	}
	return nil
}

func coerceScalar(v any, want reflect.Kind) any {
	text, quoted := v.(string)
	number, isNumber := v.(json.Number)
	boolean, isBool := v.(bool)
	if isNumber {
		text = number.String()
	}
	isZeroOrOne := isNumber && (text == "0" || text == "1")
	switch {
	case want == reflect.String && isNumber:
		return text
	case want == reflect.String && isBool:
		if boolean {
			return "true"
		}
		return "false"
	case want == reflect.Bool && quoted && strings.EqualFold(text, "true"):
		return true
	case want == reflect.Bool && quoted && strings.EqualFold(text, "false"):
		return false
	case want == reflect.Bool && isZeroOrOne:
		return text == "1"
	case want >= reflect.Int && want <= reflect.Float64 && !isBool:
		if n := parseNumber(text, want < reflect.Float32); n != "" {
			return n
		}
	}
	return v
}

// parseNumber parses a number in the forms that clients send. An integer may end in ".0". Any other fraction
// is left for the decoder to reject, because truncating it would change a size.
func parseNumber(text string, integer bool) json.Number {
	text = strings.TrimSpace(text)
	before, after, ok := strings.Cut(text, ".")
	zeroFraction := ok && after != "" && strings.Trim(after, "0") == ""
	if integer && zeroFraction {
		text = before
	}
	var n json.Number
	if json.Unmarshal([]byte(text), &n) != nil {
		return ""
	}
	return n
}
