package rest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// maxBodyBytes limits the size of any request body. defaultBodyBytes applies to the routes that do not set
// route.Spec.MaxBodyBytes.
const (
	maxBodyBytes     = 8 << 20
	defaultBodyBytes = 256 << 10
)

// decode parses a request body strictly: an unknown or mistyped field is a client error. As in LINSTOR,
// numbers, booleans and strings are accepted both quoted and unquoted; see coerce.
func decode(r *http.Request, rt *route.Route, into any) error {
	data, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, cmp.Or(rt.MaxBodyBytes, defaultBodyBytes)))
	if err != nil {
		return readError(err)
	}
	data = bytes.TrimSpace(data)
	if len(data) == 0 || bytes.Equal(data, []byte("null")) {
		if rt.BodyOptional || bytes.Equal(data, []byte("null")) {
			return nil
		}
		return parseError("The request has no body.", errors.New("a JSON document is required"),
			"Send the object as JSON.")
	}
	err = decodeStrict(data, into)
	if _, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		if data, coerceErr := coerce(data, reflect.TypeOf(into)); coerceErr == nil {
			err = decodeStrict(data, into)
		}
	}
	if err != nil {
		return explainDecodeError(err)
	}
	return checkInput(caller(r), into)
}

func readError(err error) error {
	fix := ""
	if tooLarge, ok := errors.AsType[*http.MaxBytesError](err); ok {
		fix = fmt.Sprintf("Send at most %d bytes in one request.", tooLarge.Limit)
	}
	return parseError("Cannot read the request body.", err, fix)
}

var errTrailingData = errors.New("unexpected data after the first JSON document")

func decodeStrict(data []byte, into any) error {
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.DisallowUnknownFields()
	if err := dec.Decode(into); err != nil {
		return err
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return errTrailingData
	}
	return nil
}

func parseError(message string, err error, fix string) *apierror.Error {
	f := apierror.New(v1.APICallParseError, "%s", message).Because("%v", err)
	if fix != "" {
		f.Fix("%s", fix)
	}
	return f
}

// explainDecodeError converts a decoding error to an API error with the field, the cause and a correction.
func explainDecodeError(err error) error {
	var typ *json.UnmarshalTypeError
	var syn *json.SyntaxError
	switch {
	case errors.Is(err, errTrailingData):
		return parseError("The request body is not a single JSON document.", err, "Send one document.")
	case errors.As(err, &typ):
		field := typ.Field
		if field == "" {
			field = "body"
		}
		return parseError(fmt.Sprintf("Field '%s' has the wrong type.", field),
			fmt.Errorf("it is a JSON %s", typ.Value), "Send "+describeKind(typ.Type.Kind().String())+".").
			Detail("%v", err)
	case errors.Is(err, io.ErrUnexpectedEOF):
		return parseError("The request body is not valid JSON.", errors.New("unexpected end of input"),
			"Correct the JSON.")
	case errors.As(err, &syn):
		return parseError("The request body is not valid JSON.", fmt.Errorf("%w (at byte %d)", err, syn.Offset),
			"Correct the JSON.")
	}
	if name, ok := strings.CutPrefix(err.Error(), "json: unknown field "); ok {
		return parseError("Unknown field "+name+" in the request.", errors.New("the endpoint has no such field"),
			"Check the spelling, or omit the field.").Detail("%v", err)
	}
	return parseError("Cannot parse the request body.", err, "Compare it with the API documentation.")
}

func describeKind(kind string) string {
	switch kind {
	case "bool":
		return "true or false"
	case "int", "int32", "int64":
		return "an integer"
	case "float64":
		return "a number"
	case "slice":
		return "a list"
	case "map", "struct", "ptr":
		return "an object"
	}
	return "a " + kind
}
