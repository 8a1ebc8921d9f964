package rest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"regexp"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// maxBody bounds a request's body; the values of a key-value store are the largest.
const maxBody = 8 << 20

var wildcard = regexp.MustCompile(`\{([^}.]+)(?:\.\.\.)?\}`)

func request(r *http.Request, pattern string) *routes.Request {
	out := &routes.Request{Path: map[string]string{}, Query: r.URL.Query()}
	for _, m := range wildcard.FindAllStringSubmatch(pattern, -1) {
		out.Path[m[1]] = r.PathValue(m[1])
	}
	return out
}

// decode reads a body strictly: an unknown or mistyped field is the user's error. Numbers,
// booleans and texts are taken in either form, as upstream does; see conform.
func decode(r *http.Request, into any, optional bool) error {
	data, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, maxBody))
	if err != nil {
		return parseFault("The request's body could not be read.", err, "")
	}
	data = bytes.TrimSpace(data)
	if len(data) == 0 || bytes.Equal(data, []byte("null")) {
		if optional || bytes.Equal(data, []byte("null")) {
			return nil
		}
		return parseFault("The request has no body.", errors.New("a JSON document is required"), "Send the object as JSON.")
	}
	err = strict(data, into)
	var typ *json.UnmarshalTypeError
	if errors.As(err, &typ) {
		if data, wrong := conform(data, reflect.TypeOf(into)); wrong == nil {
			err = strict(data, into)
		}
	}
	if err != nil {
		return explain(err)
	}
	return nil
}

var errMore = errors.New("there is more behind the first document")

func strict(data []byte, into any) error {
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.DisallowUnknownFields()
	if err := dec.Decode(into); err != nil {
		return err
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return errMore
	}
	return nil
}

func parseFault(message string, err error, fix string) *apierror.Error {
	f := apierror.New(v1.APICallParseError, "%s", message).Because("%v", err)
	if fix != "" {
		f.Fix("%s", fix)
	}
	return f
}

// explain names the field, the cause and the correction of a decoding error.
func explain(err error) error {
	var typ *json.UnmarshalTypeError
	var syn *json.SyntaxError
	switch {
	case errors.Is(err, errMore):
		return parseFault("The request's body is not one JSON document.", err, "Send one document.")
	case errors.As(err, &typ):
		field := typ.Field
		if field == "" {
			field = "body"
		}
		return parseFault(fmt.Sprintf("Field '%s' has the wrong type.", field),
			fmt.Errorf("it is a JSON %s", typ.Value), "Send "+article(typ.Type.Kind().String())+".").Detail("%v", err)
	case errors.Is(err, io.ErrUnexpectedEOF):
		return parseFault("The request's body is not valid JSON.", errors.New("it ends too early"), "Correct the JSON.")
	case errors.As(err, &syn):
		return parseFault("The request's body is not valid JSON.", fmt.Errorf("%w (at byte %d)", err, syn.Offset), "Correct the JSON.")
	}
	if name, ok := strings.CutPrefix(err.Error(), "json: unknown field "); ok {
		return parseFault("Unknown field "+name+" in the request.", errors.New("the call has no such field"),
			"Check the spelling, or leave it out.").Detail("%v", err)
	}
	return parseFault("The request's body cannot be understood.", err, "Compare it with the API's documentation.")
}

func article(kind string) string {
	switch kind {
	case "bool":
		return "true or false"
	case "int", "int32", "int64":
		return "a whole number"
	case "float64":
		return "a number"
	case "slice":
		return "a list"
	case "map", "struct", "ptr":
		return "an object"
	}
	return "a " + kind
}
