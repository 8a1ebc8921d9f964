package api

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/holdfast-storage/holdfast/test/tools"
)

// undocumentedEndpoints lists the endpoints that LINSTOR serves but the specification does not describe.
const undocumentedEndpoints = `
GET /
GET /health
GET /metrics
GET /metrics/scrape-target
GET /v1/nodes/n1
GET /v1/nodes/n1/net-interfaces/default
PUT /v1/nodes/n1/evict
GET /v1/nodes/n1/storage-pools/pool
GET /v1/resource-definitions/data
GET /v1/resource-definitions/data/resources/n1
GET /v1/resource-definitions/data/resources/n1/volumes/0
GET /v1/resource-definitions/data/volume-definitions/0
GET /v1/resource-groups/grp
GET /v1/resource-groups/grp/volume-groups/0
GET /v1/space-report
`

// TestUndocumentedOperationsAreServed calls the endpoints that clients use beyond the specification.
func TestUndocumentedOperationsAreServed(t *testing.T) {
	run(t, 2, func(e *env) {
		e.spawn("data", 64*mib)
		e.mustSend("POST", "/v1/resource-groups/grp/volume-groups", `{}`)
		for line := range strings.SplitSeq(strings.TrimSpace(undocumentedEndpoints), "\n") {
			method, path, _ := strings.Cut(line, " ")
			r := e.send(method, path, "{}")
			switch {
			case r.status == http.StatusOK, r.isUnimplemented():
			case strings.HasSuffix(path, "/evict") && r.firstEntry().Correction != "":
				// Only an offline node can be evicted.
			default:
				t.Errorf("%s returned %d: %s", r.request, r.status, r.body)
			}
		}
	})
}

// forEachOperation calls yield for each operation in the specification, with the path parameters filled in.
func forEachOperation(yield func(method, path string, op *openapi3.Operation)) {
	fill := strings.NewReplacer("{node}", "n1", "{nodename}", "n1", "{resource}", "data", "{resource_group}", "grp",
		"{storagepool}", "pool",
		"{volume_number}", "0", "{netinterface}", "default", "{node_a}", "n1", "{node_b}", "n2", "{fromnode}", "n2")
	for _, template := range slices.Sorted(func(y func(string) bool) {
		for p := range apiSpec.Paths.Map() {
			if !y(p) {
				return
			}
		}
	}) {
		path := fill.Replace(template)
		for i := strings.Index(path, "{"); i >= 0; i = strings.Index(path, "{") {
			path = path[:i] + "whatever" + path[i+strings.Index(path[i:], "}")+1:]
		}
		for method, op := range apiSpec.Paths.Value(template).Operations() {
			yield(method, path, op)
		}
	}
}

// TestEveryDocumentedOperationIsKnown checks that no documented operation gets an unknown-path or
// wrong-method error. An operation that is not implemented must say so clearly.
func TestEveryDocumentedOperationIsKnown(t *testing.T) {
	run(t, 2, func(e *env) {
		e.spawn("data", 64*mib)
		forEachOperation(func(method, path string, _ *openapi3.Operation) {
			if strings.HasPrefix(path, "/v1/events/") {
				return // an endless stream; see TestStreams
			}
			r := e.send(method, path+"?dry_run=true", "")
			if r.status < http.StatusBadRequest {
				return
			}
			rc := r.firstEntry()
			if r.status == http.StatusMethodNotAllowed || strings.HasPrefix(rc.Message, "Path '") {
				t.Errorf("%s %s is not served: %d %s", method, path, r.status, rc.Message)
			}
			if r.isUnimplemented() && rc.Correction == "" {
				t.Errorf("%s %s is not implemented and does not say so: %s", method, path, r.body)
			}
		})
	})
}

// TestEveryDocumentedRequestFieldIsAccepted checks that all documented request fields are known. Decoding is
// strict, so a missing field would break any client that sends it.
func TestEveryDocumentedRequestFieldIsAccepted(t *testing.T) {
	run(t, 2, func(e *env) {
		e.spawn("data", 64*mib)
		forEachOperation(func(method, path string, op *openapi3.Operation) {
			if op.RequestBody == nil {
				return
			}
			media := op.RequestBody.Value.Content.Get("application/json")
			if media == nil {
				return
			}
			body, err := json.Marshal(sampleValue(media.Schema.Value, "", 0))
			if err != nil {
				t.Fatal(err)
			}
			if r := e.send(method, path+"?dry_run=true", string(body)); r.status == http.StatusBadRequest {
				t.Errorf("%s %s does not accept a documented body: %s\n%s", method, path, r.body, body)
			}
		})
	})
}

// plausibleValues holds field values with which a request body passes the initial validation.
var plausibleValues = map[string]any{
	"name": "fresh", "node_name": "n1", "resource_definition_name": "fresh", "storage_pool_name": "fresh",
	"type":     "SATELLITE",
	"size_kib": 65536, "volume_sizes": 65536, "layer_stack": "STORAGE", "layer_list": "STORAGE",
	"provider_kind": "DISKLESS",
	"provider_list": "FILE_THIN", "resource_group_name": "grp", "resource_group": "grp", "address": "10.0.0.1",
	"satellite_port":            3366,
	"satellite_encryption_type": "PLAIN", "node_name_list": "n3", "storage_pool_list": "pool",
	"not_place_with_rsc_regex": "^x",
	"props":                    map[string]any{"Aux/k": "v"}, "override_props": map[string]any{"Aux/k": "v"},
	"delete_props": "Aux/k",
	"device_paths": "/dev/vdb", "raid_level": "JBOD", "shared_space": "", "free_space_mgr_name": "",
	"vdo_enable": false, "sed": false,
	"passphrase": "", "resource_definition_external_name": "", "node_type": "SATELLITE", "replicas_on_same": "Aux/site",
	"diskless_type": "", "storage_pool": "pool", "description": "a description",
	"resource_definition_props": map[string]any{"Aux/k": "v"}, "target": "n2", "do_not_target": "n2",
	// Fields that are nil here are omitted, because they conflict with other fields.
	"flags": nil, "volume_passphrases": nil, "x_replicas_on_different_map": nil, "diskless_on_remaining": nil,
	"additional_place_count": nil,
}

// sampleValue returns a value that has every field of a schema.
func sampleValue(s *openapi3.Schema, name string, depth int) any {
	if depth > 6 {
		return nil
	}
	if v, ok := plausibleValues[name]; ok {
		fitsType := v == nil || !s.Type.Is("array")
		isTypeEnum := name == "type" && len(s.Enum) > 0
		if fitsType && !isTypeEnum {
			return v
		}
	}
	if len(s.Enum) > 0 {
		return s.Enum[0]
	}
	switch {
	case s.Type.Is("array"):
		if v := sampleValue(s.Items.Value, name, depth+1); v != nil {
			return []any{v}
		}
		return []any{}
	case s.Type.Is("string"):
		return "2026-01-02T03:04:05Z"
	case s.Type.Is("integer"):
		return 1
	case s.Type.Is("number"):
		return 1.5
	case s.Type.Is("boolean"):
		return true
	}
	out := map[string]any{}
	if s.AdditionalProperties.Schema != nil {
		out["k"] = sampleValue(s.AdditionalProperties.Schema.Value, "", depth+1)
	}
	props := properties(s)
	if len(s.AnyOf) > 0 {
		props = properties(s.AnyOf[0].Value)
	}
	for name, p := range props {
		if v := sampleValue(p, name, depth+1); v != nil {
			out[name] = v
		}
	}
	return out
}

// TestNoValueBreaksTheController puts unusual values into every field of every documented body, one at a
// time. The response must be a plan, a success or a clear error, and never an error report.
func TestNoValueBreaksTheController(t *testing.T) {
	tools.SkipIfShort(t, "tries every value in every field")
	values := []any{nil, "", "x", "\x00", "-1", strings.Repeat("x", 5000), 0, -1, 1 << 31, 1 << 53, 1.5, true, []any{},
		[]any{nil}, []any{""}, map[string]any{},
		map[string]any{"": ""}, map[string]any{"x": nil}}
	run(t, 3, func(e *env) {
		e.mustSend("POST", "/v1/resource-groups/grp/spawn",
			`{"resource_definition_name":"data","volume_sizes":[65536],"select_filter":{"node_name_list":["n1","n2"]}}`)
		for i := range 3 {
			e.mustSend("PUT", "/v1/nodes/"+nodeName(i), `{"override_props":{"Aux/site":"here"}}`)
		}
		rev := e.World().Rev
		forEachOperation(func(method, path string, op *openapi3.Operation) {
			if op.RequestBody == nil || op.RequestBody.Value.Content.Get("application/json") == nil {
				return
			}
			if r := e.send(method, path+"?dry_run=true", ""); r.isUnimplemented() {
				return
			}
			body := sampleValue(op.RequestBody.Value.Content.Get("application/json").Schema.Value, "", 0)
			mutateEach(body, values, func() {
				data, err := json.Marshal(body)
				if err != nil {
					t.Fatal(err)
				}
				e.send(method, path+"?dry_run=true", string(data))
			})
		})
		if e.World().Rev != rev {
			t.Error("the dry runs changed the state")
		}
		e.mustSend("GET", "/health", "")
	})
}

// mutateEach calls f with each part of v replaced by each of the values, and with each object field omitted.
// It restores v before returning.
func mutateEach(v any, values []any, f func()) {
	f()
	switch v := v.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			old := v[key]
			for _, o := range values {
				v[key] = o
				f()
			}
			delete(v, key)
			f()
			v[key] = old
			mutateEach(old, values, f)
		}
	case []any:
		for i, old := range v {
			for _, o := range values {
				v[i] = o
				f()
			}
			v[i] = old
			mutateEach(old, values, f)
		}
	}
}
