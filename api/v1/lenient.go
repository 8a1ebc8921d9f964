package v1

import (
	"encoding/json"
	"reflect"
	"strconv"
	"strings"
)

// FlexInt is a number that clients may also send as a string. For example, the linstor client sends
// "place_count":"2".
type FlexInt int64

// UnmarshalJSON accepts both 2 and "2". It returns a json.UnmarshalTypeError so that the decoder adds the
// name of the field.
func (f *FlexInt) UnmarshalJSON(b []byte) error {
	s := strings.Trim(string(b), `"`)
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil {
		return &json.UnmarshalTypeError{Value: string(b), Type: reflect.TypeFor[int64]()}
	}
	*f = FlexInt(n)
	return nil
}

// UnmarshalText accepts layer names case-insensitively, because clients differ in their spelling.
func (l *LayerType) UnmarshalText(b []byte) error {
	*l = LayerType(strings.ToUpper(string(b)))
	return nil
}

// UnmarshalText accepts provider names case-insensitively, because clients differ in their spelling.
func (p *ProviderKind) UnmarshalText(b []byte) error {
	*p = ProviderKind(strings.ToUpper(string(b)))
	return nil
}
