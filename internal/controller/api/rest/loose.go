package rest

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
)

var unmarshaler = reflect.TypeFor[json.Unmarshaler]()

// conform writes the document again with each scalar in the form that a value of the type
// t wants: clients send 8192 as "8192" or 8192.0, true as "true" and texts as numbers. What
// has no such form stays as it is, for the decoder to refuse.
func conform(data []byte, t reflect.Type) ([]byte, error) {
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.UseNumber()
	var tree any
	if err := dec.Decode(&tree); err != nil {
		return nil, err
	}
	return json.Marshal(conformed(tree, t))
}

func conformed(v any, t reflect.Type) any {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if reflect.PointerTo(t).Implements(unmarshaler) {
		return v
	}
	switch v := v.(type) {
	case map[string]any:
		for key, e := range v {
			if et := member(t, key); et != nil {
				v[key] = conformed(e, et)
			}
		}
		return v
	case []any:
		if t.Kind() == reflect.Slice || t.Kind() == reflect.Array {
			for i := range v {
				v[i] = conformed(v[i], t.Elem())
			}
		}
		return v
	case nil:
		return v
	}
	return scalar(v, t.Kind())
}

// member gives the type of the value that an object of type t has under the key, nil
// without one.
func member(t reflect.Type, key string) reflect.Type {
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

func scalar(v any, want reflect.Kind) any {
	text, quoted := v.(string)
	number, isNumber := v.(json.Number)
	truth, isBool := v.(bool)
	if isNumber {
		text = number.String()
	}
	switch {
	case want == reflect.String && isNumber:
		return text
	case want == reflect.String && isBool:
		if truth {
			return "true"
		}
		return "false"
	case want == reflect.Bool && quoted && strings.EqualFold(text, "true"):
		return true
	case want == reflect.Bool && quoted && strings.EqualFold(text, "false"):
		return false
	case want == reflect.Bool && isNumber && (text == "0" || text == "1"):
		return text == "1"
	case want >= reflect.Int && want <= reflect.Float64 && !isBool:
		if n := numeral(text, want < reflect.Float32); n != "" {
			return n
		}
	}
	return v
}

// numeral reads a number as clients write it; a whole one may end in ".0". A fraction
// where a whole number is wanted is none: a size would lose what is behind the point.
func numeral(text string, whole bool) json.Number {
	text = strings.TrimSpace(text)
	if before, after, ok := strings.Cut(text, "."); whole && ok && after != "" && strings.Trim(after, "0") == "" {
		text = before
	}
	var n json.Number
	if json.Unmarshal([]byte(text), &n) != nil {
		return ""
	}
	return n
}
