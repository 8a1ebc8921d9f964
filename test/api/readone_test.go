package api

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// singleObjectReads lists the requests with which clients read single objects, each with a string that the
// response must contain.
const singleObjectReads = `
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

// TestSingleObjectReads checks that an object that appears in a list can also be read individually.
func TestSingleObjectReads(t *testing.T) {
	run(t, 2, func(e *env) {
		e.spawn("data", 64*mib)
		e.mustSend("PUT", "/v1/key-value-store/csi", `{"override_props":{"pvc":"data"}}`)
		e.mustSend("PUT", "/v1/files/%2Fetc%2Fx", `{"content":"b25l"}`)
		e.mustSend("POST", "/v1/resource-definitions/data/clone", `{"name":"copy","node":"n1"}`)
		for line := range strings.Lines(strings.TrimSpace(singleObjectReads)) {
			fields := strings.Fields(line)
			if got := e.mustSend(fields[0], fields[1],
				""); !strings.Contains(strings.ReplaceAll(string(got.body), `": `, `":`), fields[2]) {
				t.Errorf("%s does not contain %s: %.500s", fields[1], fields[2], got.body)
			}
		}
	})
}

// TestStreams checks that an event stream stays open until the client disconnects.
func TestStreams(t *testing.T) {
	run(t, 1, func(e *env) {
		for line := range strings.Lines(strings.TrimSpace(`
GET /v1/events/nodes
GET /v1/events/drbd/promotion
`)) {
			fields := strings.Fields(line)
			start := time.Now()
			ctx, cancel := context.WithTimeout(e.t.Context(), time.Minute) // simulated time
			w := httptest.NewRecorder()
			e.Controller().API().ServeHTTP(w, httptest.NewRequestWithContext(ctx, fields[0], fields[1], nil))
			cancel()
			if contentType := w.Header().Get("Content-Type"); contentType != "text/event-stream" ||
				time.Since(start) != time.Minute {
				t.Errorf("%s has Content-Type %q and ended after %s", fields[1], contentType, time.Since(start))
			}
		}
	})
}
