package api

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// apiSpec describes the API that LINSTOR clients expect.
var apiSpec = mustLoadSpec("testdata/interface.txt")

// relaxSchema relaxes a schema where the specification is stricter than LINSTOR and its clients: enum values
// may be in upper case, and a value may match several alternatives that share fields.
func relaxSchema(s *openapi3.Schema, seen map[*openapi3.Schema]bool) {
	if s == nil || seen[s] {
		return
	}
	seen[s] = true
	for _, e := range s.Enum {
		if word, ok := e.(string); ok && strings.ToUpper(word) != word {
			s.Enum = append(s.Enum, strings.ToUpper(word))
		}
	}
	s.AnyOf, s.OneOf = append(s.AnyOf, s.OneOf...), nil
	if s.Items != nil {
		relaxSchema(s.Items.Value, seen)
	}
	for _, list := range []openapi3.SchemaRefs{s.AllOf, s.AnyOf} {
		for _, part := range list {
			relaxSchema(part.Value, seen)
		}
	}
	for _, p := range s.Properties {
		relaxSchema(p.Value, seen)
	}
}

// findOperation returns the path template and the operation in the specification that match a request.
func findOperation(method, path string) (template string, op *openapi3.Operation) {
	best := -1
	for tmpl, item := range apiSpec.Paths.Map() {
		literals, ok := matchPath(tmpl, path)
		if ok && literals > best && item.GetOperation(method) != nil {
			template, op, best = tmpl, item.GetOperation(method), literals
		}
	}
	return template, op
}

// matchPath reports whether a path matches a template, and how many of the template's segments are literal.
func matchPath(template, path string) (literals int, ok bool) {
	a, b := strings.Split(strings.Trim(template, "/"), "/"), strings.Split(strings.Trim(path, "/"), "/")
	if len(a) != len(b) {
		return 0, false
	}
	for i := range a {
		switch {
		case strings.HasPrefix(a[i], "{"):
		case a[i] == b[i]:
			literals++
		default:
			return 0, false
		}
	}
	return literals, true
}

// undocumentedStatuses lists the success statuses that LINSTOR returns although the specification does not
// list them.
var undocumentedStatuses = map[string]int{
	"POST /v1/resource-groups/{resource_group}/adjust":            http.StatusOK,
	"POST /v1/resource-definitions/{resource}/volume-definitions": http.StatusOK,
	"POST /v1/encryption/passphrase":                              http.StatusCreated,
	"POST /v1/remotes/{remote_name}/backups":                      http.StatusCreated,
	"POST /v1/remotes/{remote_name}/backups/restore":              http.StatusCreated,
}

// misdocumentedBodies lists the responses that the specification describes incorrectly: it describes a list,
// but clients read a single object.
var misdocumentedBodies = []string{"GET /v1/encryption/passphrase", "GET /v1/remotes",
	"GET /v1/resource-definitions/{resource}/resource-connections/{node_a}/{node_b}"}

// extensionFields are the fields that Holdfast adds to the specification.
var extensionFields = []string{"cluster", "connection_reason", "connection_since", "warnings", "role",
	"resource_groups", "reason", "verification", "progress", "restore_test_cron", "open_api", "versions", "fingerprint",
	"age_ms", "unreplicated", "failed_restores", "ca_certificate", "max_rate_kib", "max_concurrent", "consistency",
	"content_matches", "origin_uuid", "origin_group", "suspect",
	"holdfast_version", "address_only"}

// checkResponse validates a response against Holdfast's OpenAPI document, LINSTOR's specification and the
// conventions that all clients rely on.
func checkResponse(t *testing.T, r *http.Request, w *httptest.ResponseRecorder) {
	t.Helper()
	request := r.Method + " " + r.URL.RequestURI()
	checkAgainstOpenAPI(t, r, w)
	if w.Code >= http.StatusBadRequest && strings.HasPrefix(r.URL.Path, "/v1") {
		checkError(t, request, w)
		return
	}
	if r.URL.Query().Has("dry_run") || w.Header().Get("Content-Encoding") != "" {
		return
	}
	template, op := findOperation(r.Method, r.URL.EscapedPath())
	if op == nil {
		return
	}
	key := r.Method + " " + template
	ref := documentedResponse(op, w.Code)
	if ref == nil && undocumentedStatuses[key] == w.Code {
		ref = anySuccess(op)
	}
	if ref == nil {
		t.Errorf("%s returned status %d, which is not in the specification", request, w.Code)
		return
	}
	media := ref.Value.Content.Get("application/json")
	if media == nil || media.Schema == nil || slices.Contains(misdocumentedBodies, key) {
		return
	}
	checkBody(t, request, media.Schema.Value, w.Body.Bytes())
}

func documentedResponse(op *openapi3.Operation, status int) *openapi3.ResponseRef {
	return op.Responses.Status(status)
}

func anySuccess(op *openapi3.Operation) *openapi3.ResponseRef {
	for _, s := range []int{200, 201} {
		if ref := op.Responses.Status(s); ref != nil {
			return ref
		}
	}
	return nil
}

func checkBody(t *testing.T, request string, schema *openapi3.Schema, body []byte) {
	t.Helper()
	var v any
	if err := json.Unmarshal(body, &v); err != nil {
		t.Errorf("%s: the response is not JSON: %v: %s", request, err, body)
		return
	}
	shortErrors := openapi3.SetSchemaErrorMessageCustomizer(func(e *openapi3.SchemaError) string {
		return strings.Join(e.JSONPointer(), "/") + ": " + e.Reason
	})
	if err := schema.VisitJSON(v, openapi3.MultiErrors(), openapi3.VisitAsResponse(), shortErrors); err != nil {
		t.Errorf("%s: the response does not match the specification: %v\n%s", request, err, body)
	}
	for _, f := range unknownFields(schema, v, "") {
		t.Errorf("%s: field %s is not in the specification", request, f)
	}
}

// unknownFields returns the fields of a response that are neither in the specification nor in
// extensionFields.
func unknownFields(s *openapi3.Schema, v any, path string) []string {
	var out []string
	switch v := v.(type) {
	case []any:
		if s.Items == nil {
			return nil
		}
		for _, e := range v {
			out = append(out, unknownFields(s.Items.Value, e, path+"[]")...)
		}
	case map[string]any:
		props := properties(s)
		for name, e := range v {
			sub := props[name]
			switch {
			case sub != nil:
				out = append(out, unknownFields(sub, e, path+"."+name)...)
			case s.AdditionalProperties.Schema != nil:
				out = append(out, unknownFields(s.AdditionalProperties.Schema.Value, e, path+"."+name)...)
			case len(props) > 0 && !slices.Contains(extensionFields, name):
				out = append(out, path+"."+name)
			}
		}
	}
	return out
}

// properties returns the properties of a schema, including those of its allOf and anyOf parts.
func properties(s *openapi3.Schema) map[string]*openapi3.Schema {
	out := map[string]*openapi3.Schema{}
	for name, p := range s.Properties {
		out[name] = p.Value
	}
	for _, list := range []openapi3.SchemaRefs{s.AllOf, s.AnyOf} {
		for _, part := range list {
			maps.Copy(out, properties(part.Value))
		}
	}
	return out
}

// checkError checks the conventions that clients rely on in every error response: a decodable list, an error
// entry, and an HTTP status that matches its code.
func checkError(t *testing.T, request string, w *httptest.ResponseRecorder) {
	t.Helper()
	var rcs []v1.ApiCallRc
	if err := json.Unmarshal(w.Body.Bytes(), entryTarget(request, w.Code, &rcs)); err != nil || len(rcs) == 0 {
		t.Errorf("%s returned %d without a list of entries: %s", request, w.Code, w.Body)
		return
	}
	if !v1.HasError(rcs) {
		t.Errorf("%s returned %d without an error entry: %s", request, w.Code, w.Body)
	}
	if !strings.Contains(w.Body.String(), `"ret_code":-`) {
		t.Errorf("%s: an error's ret_code must be a negative number: %s", request, w.Body)
	}
	first := rcs[slices.IndexFunc(rcs, func(rc v1.ApiCallRc) bool { return rc.RetCode.IsError() })]
	switch w.Code {
	case http.StatusUnauthorized, http.StatusUnsupportedMediaType, http.StatusMethodNotAllowed,
		http.StatusServiceUnavailable, http.StatusBadRequest:
	default:
		if want := apierror.StatusOf(first.RetCode); want != w.Code && !strings.HasPrefix(first.Message, "Path '") &&
			!strings.HasPrefix(first.Message, "Autoplacer could not") {
			t.Errorf("%s returned %d, but code %d maps to %d", request, w.Code, first.RetCode.Number(), want)
		}
	}
	// A satellite's error report describes a problem on its host. An error report from the controller, whose
	// ID contains "-00000-", always indicates a bug.
	if slices.ContainsFunc(first.ErrorReportIDs, func(id string) bool { return strings.Contains(id, "-00000-") }) {
		t.Errorf("%s created a controller error report: %s", request, w.Body)
	}
	if first.Message == "" || first.Correction == "" {
		t.Errorf("%s: the error has no message or no correction: %s", request, w.Body)
	}
}

// entryTarget returns the value that decodes the entries of a response into out. python-linstor parses every
// response to a clone request as an object, except for status 401.
func entryTarget(request string, status int, out *[]v1.ApiCallRc) any {
	isClone := strings.HasPrefix(request, "POST ") && strings.Contains(request, "/clone")
	if isClone && status != http.StatusUnauthorized {
		return &struct{ Messages any }{out}
	}
	return out
}
