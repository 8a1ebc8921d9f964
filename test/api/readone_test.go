package api

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// reading are calls that clients read single things with, and what their answers must have.
const reading = `
GET /v1/key-value-store/csi                                                       "pvc":"data"
GET /v1/nodes/n1/net-interfaces                                                   "satellite_port":
GET /v1/nodes/n1/storage-pools                                                    "provider_kind":"FILE_THIN"
GET /v1/storage-pool-definitions/pool                                             "storage_pool_name":"pool"
GET /v1/resource-groups/grp/query-max-volume-size                                 "candidates":
GET /v1/resource-definitions/data/clone/copy                                      "status":"COMPLETE"
GET /v1/resource-definitions/data/doctor                                          "kind":"unreplicated"
GET /v1/nodes/n1/storage-pools/properties/info                                    StorDriver/StorPoolName
GET /v1/resource-definitions/data/resources/properties/info                       StorPoolName
GET /v1/resource-definitions/data/volume-definitions/properties/info              DrbdOptions/Disk/resync-after
GET /v1/resource-definitions/data/resource-connections/properties/info            DrbdOptions/Net/max-buffers
GET /v1/resource-definitions/data/resources/n1/volumes/properties/info            rs-discard-granularity
GET /v1/resource-groups/grp/volume-groups/properties/info                         DrbdOptions/Disk/resync-after
GET /v1/resource-definitions/data/drbd-proxy/properties/info                      {
GET /v1/files/%2Fetc%2Fx                                                          "path":"/etc/x"
GET /v1/files/%2Fetc%2Fx/status/n1                                                {
`

// TestSingleThingsAreRead: what a client finds in a list it can also ask for alone.
func TestSingleThingsAreRead(t *testing.T) {
	run(t, 2, func(e *env) {
		e.spawn("data", 64*mib)
		e.ok("PUT", "/v1/key-value-store/csi", `{"override_props":{"pvc":"data"}}`)
		e.ok("PUT", "/v1/files/%2Fetc%2Fx", `{"content":"b25l"}`)
		e.ok("POST", "/v1/resource-definitions/data/clone", `{"name":"copy","node":"n1"}`)
		for line := range strings.Lines(strings.TrimSpace(reading)) {
			words := strings.Fields(line)
			if got := e.ok(words[0], words[1], ""); !strings.Contains(strings.ReplaceAll(string(got.body), `": `, `":`), words[2]) {
				t.Errorf("%s has no %s: %.500s", words[1], words[2], got.body)
			}
		}
	})
}

// TestStreams: who listens to events gets a stream that stays open until the listener leaves.
func TestStreams(t *testing.T) {
	run(t, 1, func(e *env) {
		for line := range strings.Lines(strings.TrimSpace(`
GET /v1/events/nodes
GET /v1/events/drbd/promotion
`)) {
			words := strings.Fields(line)
			begun := time.Now()
			ctx, cancel := context.WithTimeout(e.t.Context(), time.Minute) // simulated time
			w := httptest.NewRecorder()
			e.Controller().API().ServeHTTP(w, httptest.NewRequestWithContext(ctx, words[0], words[1], nil))
			cancel()
			if kind := w.Header().Get("Content-Type"); kind != "text/event-stream" || time.Since(begun) != time.Minute {
				t.Errorf("%s is of type %q and ended after %s", words[1], kind, time.Since(begun))
			}
		}
	})
}
