package rest

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// maxTextBytes limits a text in a request, such as a description or a secret.
const maxTextBytes = 64 << 10

// checkInput bounds the texts and the properties in a decoded request body, and rejects the properties that the
// caller may not change. It finds the fields by their names and types, so that it also covers future endpoints.
func checkInput(who authz.Principal, body any) error {
	switch body.(type) {
	case *v1.KeyValueStoreModify, *v1.ExternalFile:
		return nil // they are bulk data, for which their routes have limits
	}
	return checkField(who, "body", reflect.ValueOf(body))
}

func checkField(who authz.Principal, field string, v reflect.Value) error {
	var err error
	switch v.Kind() {
	case reflect.Pointer:
		return checkField(who, field, v.Elem())
	case reflect.String:
		return checkText(who, field, v.String())
	case reflect.Struct:
		for i := 0; i < v.NumField() && err == nil; i++ {
			if f := v.Type().Field(i); f.IsExported() {
				name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
				err = checkField(who, name, v.Field(i))
			}
		}
	case reflect.Slice:
		isRaw := v.Type().Elem().Kind() == reflect.Uint8
		for i := 0; !isRaw && i < v.Len() && err == nil; i++ {
			err = checkField(who, field, v.Index(i))
		}
	case reflect.Map:
		if props, ok := reflect.TypeAssert[map[string]string](v); ok {
			return checkProps(who, field, props)
		}
	default:
	}
	return err
}

func checkText(who authz.Principal, field, text string) error {
	if len(text) > maxTextBytes {
		return apierror.New(v1.FailInvalidRequest, "Field '%s' is too long.", field).
			Because("it has %d bytes", len(text)).Fix("Use at most %d bytes.", maxTextBytes)
	}
	if who.IsLimited() && (field == "delete_props" || field == "delete_namespaces") {
		if f := prop.CheckTenantKey(text); f != nil {
			return f
		}
	}
	return nil
}

func checkProps(who authz.Principal, field string, props map[string]string) error {
	if f := prop.CheckSize(nil, props); f != nil {
		return f.Detail("The properties are in field '%s'.", field)
	}
	if !who.IsLimited() || !strings.HasSuffix(field, "props") {
		return nil
	}
	for _, key := range slices.Sorted(maps.Keys(props)) {
		if f := prop.CheckTenantKey(key); f != nil {
			return f
		}
	}
	return nil
}
