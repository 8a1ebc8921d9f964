package api

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/holdfast-storage/holdfast/internal/controller/server"
)

const openAPIPath = "../../docs/reference/openapi.json"

// openAPI returns Holdfast's OpenAPI document. The published document allows unknown fields, so that clients keep
// working with later versions; here, they are errors.
var openAPI = sync.OnceValue(func() *openapi3.T {
	doc, err := openapi3.NewLoader().LoadFromFile(openAPIPath)
	if err != nil {
		panic(err)
	}
	for _, s := range doc.Components.Schemas {
		if len(s.Value.Properties) > 0 {
			s.Value.AdditionalProperties.Has = new(false)
		}
	}
	return doc
})

// endpointMux finds the endpoint of a request in the same way as the server.
var endpointMux = sync.OnceValue(func() *http.ServeMux {
	mux := http.NewServeMux()
	for _, endpoint := range server.Endpoints() {
		pattern := endpoint.Pattern
		mux.Handle(pattern, http.NotFoundHandler())
	}
	return mux
})

// operationOf returns the operation for an endpoint's pattern, or nil.
func operationOf(pattern string) *openapi3.Operation {
	method, path, _ := strings.Cut(strings.ReplaceAll(pattern, "...}", "}"), " ")
	if item := openAPI().Paths.Value(path); item != nil {
		return item.GetOperation(method)
	}
	return nil
}

func checkAgainstOpenAPI(t *testing.T, r *http.Request, w *httptest.ResponseRecorder) {
	t.Helper()
	_, pattern := endpointMux().Handler(r)
	if op := operationOf(pattern); op != nil {
		if err := validateResponse(op, w); err != nil {
			t.Errorf("%s %s: response %d does not match the OpenAPI document: %v", r.Method, r.URL, w.Code, err)
		}
	}
}

func validateResponse(op *openapi3.Operation, w *httptest.ResponseRecorder) error {
	ref := op.Responses.Status(w.Code)
	if w.Code >= http.StatusBadRequest {
		ref = op.Responses.Default()
	}
	if ref == nil {
		return errors.New("the status is not documented")
	}
	contentType := w.Header().Get("Content-Type")
	media := ref.Value.Content.Get(contentType)
	if media == nil {
		return fmt.Errorf("the content type %q is not documented", contentType)
	}
	if media.Schema == nil {
		return nil
	}
	var body io.Reader = bytes.NewReader(w.Body.Bytes())
	if w.Header().Get("Content-Encoding") == "gzip" {
		var err error
		if body, err = gzip.NewReader(body); err != nil {
			return err
		}
	}
	var value any
	if err := json.NewDecoder(body).Decode(&value); err != nil {
		return err
	}
	return media.Schema.Value.VisitJSON(value, openapi3.VisitAsResponse())
}

func TestOpenAPIDocumentIsServedAndComplete(t *testing.T) {
	if err := openAPI().Validate(t.Context()); err != nil {
		t.Error(err)
	}
	want, err := os.ReadFile(openAPIPath)
	if err != nil {
		t.Fatal(err)
	}
	run(t, 0, func(e *env) {
		if !bytes.Equal(e.mustSend("GET", "/v1/openapi.json", "").body, want) {
			t.Errorf("the served document differs from %s; run make docs", openAPIPath)
		}
		for _, endpoint := range server.Endpoints() {
			pattern := endpoint.Pattern
			if operationOf(pattern) == nil {
				t.Errorf("%s is missing from the OpenAPI document; run make docs", pattern)
			}
		}
	})
}

// TestReadsMatchOpenAPI sends a request to every endpoint that reads JSON, because other tests call only some.
func TestReadsMatchOpenAPI(t *testing.T) {
	fill := strings.NewReplacer("{node}", "n1", "{node_a}", "n1", "{node_b}", "n2", "{resource}", "data",
		"{resource_group}", "grp", "{storagepool}", "pool", "{volume_number}", "0", "{volume}", "0",
		"{netinterface}", "default", "{snapshot}", "snap", "{clone}", "data", "{", "", "}", "")
	run(t, 2, func(e *env) {
		e.spawn("data", 64*mib)
		e.mustSend("POST", "/v1/resource-groups/grp/volume-groups", `{}`)
		e.mustSend("POST", "/v1/resource-definitions/data/snapshots", `{"name":"snap"}`)
		e.mustSend("PUT", "/v1/key-value-store/instance", `{"override_props":{"a":"b"}}`)
		for _, endpoint := range server.Endpoints() {
			pattern := endpoint.Pattern
			path, isRead := strings.CutPrefix(pattern, "GET ")
			if !isRead || strings.Contains(path, "/events") || strings.Contains(path, "/sos-report") {
				continue
			}
			r, w := httptest.NewRequest(http.MethodGet, fill.Replace(path), nil), httptest.NewRecorder()
			e.Controller().API().ServeHTTP(w, r)
			checkAgainstOpenAPI(e.t, r, w)
		}
	})
}

func TestValidateResponseRejectsMismatches(t *testing.T) {
	for body, valid := range map[string]bool{
		`{"name":"n1"}`: true, `{}`: false, `{"name":1}`: false, `{"nome":"n1"}`: false, `[]`: false,
		`{"net_interfaces":[{"nome":"default"}]}`: false,
	} {
		w := httptest.NewRecorder()
		w.Header().Set("Content-Type", "application/json")
		w.WriteString(body)
		if err := validateResponse(operationOf("GET /v1/nodes/{node}"), w); (err == nil) != valid {
			t.Errorf("%s: error %v, want valid = %v", body, err, valid)
		}
	}
}
