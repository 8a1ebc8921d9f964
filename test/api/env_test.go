package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
)

// Sizes in KiB, the unit of the API.
const (
	kib = int64(1)
	mib = 1024 * kib
	gib = 1024 * mib
)

// env is a test cluster that validates every API response.
type env struct {
	*cluster.Cluster
	t *testing.T
}

// run runs a test on a cluster of nodes n1, n2, ..., each with a 64 GiB thin pool named "pool". The resource
// group "grp" places two replicas without DRBD. The prepare functions run before any node is added.
func run(t *testing.T, nodes int, test func(e *env), prepare ...func(e *env)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		e := &env{Cluster: cluster.New(t, nil), t: t}
		for _, p := range prepare {
			p(e)
		}
		for i := range nodes {
			e.AddNode(nodeName(i), 64*gib)
		}
		e.StartController()
		defer e.Close()
		for i := range nodes {
			e.register(nodeName(i))
		}
		e.mustSend("POST", "/v1/resource-groups",
			`{"name":"grp","select_filter":{"place_count":2,"layer_stack":["STORAGE"]}}`)
		synctest.Wait()
		test(e)
	})
}

func nodeName(i int) string { return fmt.Sprintf("n%d", i+1) }

// register registers a node and creates its storage pool.
func (e *env) register(name string) {
	e.t.Helper()
	e.mustSend("POST", "/v1/nodes", nodeBody(name))
	e.mustSend("POST", "/v1/nodes/"+name+"/storage-pools",
		`{"storage_pool_name":"pool","provider_kind":"FILE_THIN","props":{"StorDriver/StorPoolName":"/pool"}}`)
}

func nodeBody(name string) string { return nodeBodyWithAddress(name, nodeAddress(name)) }

func nodeBodyWithAddress(name, address string) string {
	return fmt.Sprintf(`{"name":%q,"type":"satellite","net_interfaces":[{"name":"default","address":%q,`+
		`"satellite_port":3366,"satellite_encryption_type":"plain"}]}`, name, address)
}

// nodeAddress derives an IP address from the bytes of a node name, so that the test nodes get distinct
// addresses.
func nodeAddress(name string) string {
	return fmt.Sprintf("10.%d.%d.%d", name[0], name[len(name)/2], name[len(name)-1])
}

// response is an HTTP response, together with a description of its request for failure messages.
type response struct {
	t       *testing.T
	request string
	status  int
	header  http.Header
	body    []byte
}

// send sends a request with the given raw body and validates the response. The headers are name-value pairs.
func (e *env) send(method, path, body string, headers ...string) response {
	e.t.Helper()
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	for i := 0; i+1 < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	e.Controller().API().ServeHTTP(w, r)
	checkResponse(e.t, httptest.NewRequest(method, path, nil), w)
	return response{
		t:       e.t,
		request: method + " " + path + " " + body,
		status:  w.Code,
		header:  w.Header(),
		body:    w.Body.Bytes(),
	}
}

// mustSend sends a request and fails the test unless it succeeds.
func (e *env) mustSend(method, path, body string) response {
	e.t.Helper()
	r := e.send(method, path, body)
	if r.status >= http.StatusBadRequest {
		e.t.Fatalf("%s returned %d: %s", r.request, r.status, r.body)
	}
	return r
}

// entries returns the entries of the response to a mutating request.
func (r response) entries() []v1.ApiCallRc {
	r.t.Helper()
	var out []v1.ApiCallRc
	if err := json.Unmarshal(r.body, entryTarget(r.request, r.status, &out)); err != nil {
		r.t.Fatalf("%s returned %d without a list of entries: %s", r.request, r.status, r.body)
	}
	return out
}

// firstEntry returns the first entry of the response.
func (r response) firstEntry() v1.ApiCallRc {
	r.t.Helper()
	all := r.entries()
	if len(all) == 0 {
		r.t.Fatalf("%s returned no entries", r.request)
	}
	return all[0]
}

// isUnimplemented reports whether the response says that the endpoint is not implemented.
func (r response) isUnimplemented() bool {
	return r.status == http.StatusInternalServerError && r.firstEntry().RetCode == v1.UnknownAPICall
}

// decode decodes the body of a response into a T.
func decode[T any](r response) T {
	r.t.Helper()
	var out T
	if err := json.Unmarshal(r.body, &out); err != nil {
		r.t.Fatalf("%s returned %d: %v: %s", r.request, r.status, err, r.body)
	}
	return out
}

// wantStatus checks the HTTP status.
func (r response) wantStatus(status int) response {
	r.t.Helper()
	if r.status != status {
		r.t.Errorf("%s returned %d, want %d: %s", r.request, r.status, status, r.body)
	}
	return r
}

// wantFirst checks the HTTP status and the complete return code of the first entry.
func (r response) wantFirst(status int, code v1.Code) response {
	r.t.Helper()
	r.wantStatus(status)
	if got := r.firstEntry().RetCode; got != code {
		r.t.Errorf("%s: first code %#x, want %#x: %s", r.request, uint64(got), uint64(code), r.body)
	}
	return r
}

// wantError checks that the response is an actionable error: it has the given status and code, has a message,
// a cause and a correction, and contains all strings in want.
func (r response) wantError(status int, code v1.Code, want ...string) {
	r.t.Helper()
	r.wantStatus(status)
	var rc v1.ApiCallRc
	for _, e := range r.entries() {
		if e.RetCode.IsError() {
			rc = e
			break
		}
	}
	if rc.RetCode.Number() != code.Number() {
		r.t.Errorf("%s: code %d, want %d: %s", r.request, rc.RetCode.Number(), code.Number(), r.body)
	}
	if rc.Message == "" || rc.Cause == "" || rc.Correction == "" {
		r.t.Errorf("%s: the error is missing its message, cause or correction: %s", r.request, r.body)
	}
	text := strings.ToLower(rc.Message + " " + rc.Cause + " " + rc.Details)
	for _, w := range want {
		if !strings.Contains(text, strings.ToLower(w)) {
			r.t.Errorf("%s: the error does not mention %q: %s", r.request, w, r.body)
		}
	}
}

// findEntry returns the first entry that has the number and the severity of code.
func (r response) findEntry(code v1.Code) (v1.ApiCallRc, bool) {
	r.t.Helper()
	for _, rc := range r.entries() {
		if rc.RetCode.Number() == code.Number() && rc.RetCode&v1.MaskBitsType == code&v1.MaskBitsType {
			return rc, true
		}
	}
	return v1.ApiCallRc{}, false
}

// spawn spawns a resource with one volume from the group "grp".
func (e *env) spawn(name string, sizeKiB int64) {
	e.t.Helper()
	e.mustSend("POST", "/v1/resource-groups/grp/spawn",
		fmt.Sprintf(`{"resource_definition_name":%q,"volume_sizes":[%d]}`, name, sizeKiB)).
		wantStatus(http.StatusCreated)
}

// replicas returns the replicas of a resource definition by node.
func (e *env) replicas(definition string) map[string]v1.ResourceWithVolumes {
	e.t.Helper()
	out := map[string]v1.ResourceWithVolumes{}
	for _, r := range decode[[]v1.ResourceWithVolumes](e.mustSend("GET",
		"/v1/view/resources?resources="+definition, "")) {
		out[r.NodeName] = r
	}
	return out
}

// isActionable reports whether an entry states both a cause and a correction.
func isActionable(rc v1.ApiCallRc) bool { return rc.Cause != "" && rc.Correction != "" }
