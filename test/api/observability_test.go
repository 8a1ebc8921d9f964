package api

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/test/cluster"
)

// documentedMetrics lists the metric names that dashboards query.
const documentedMetrics = `
linstor_info linstor_node_state linstor_node_reconnect_attempt_count linstor_resource_definition_count
linstor_resource_definition_resource_count linstor_volume_definition_size_bytes linstor_resource_state linstor_volume_state
linstor_volume_allocated_size_bytes linstor_storage_pool_capacity_free_bytes linstor_storage_pool_capacity_total_bytes
linstor_storage_pool_error_count linstor_error_reports_count linstor_scrape_requests_count linstor_scrape_duration_seconds
linstor_restapi_request_duration_seconds_bucket linstor_apicall_duration_seconds_bucket`

func TestDocumentedMetricsAreServed(t *testing.T) {
	run(t, 2, func(e *env) {
		e.spawn("data", 64*mib)
		r := e.send("GET", "/metrics", "")
		for name := range strings.FieldsSeq(documentedMetrics) {
			if !strings.Contains(string(r.body), "\n"+name+"{") && !strings.Contains(string(r.body), "\n"+name+" ") {
				t.Errorf("metric %s is missing", name)
			}
		}
		for line := range strings.Lines(string(r.body)) {
			if strings.Contains(line, "storage_pool_capacity") && strings.Contains(line, `driver="DISKLESS"`) &&
				!strings.HasSuffix(line, " 0\n") {
				t.Errorf("a diskless pool reports capacity: %s", line)
			}
		}
	})
}

func TestLogLevelsCanBeChanged(t *testing.T) {
	run(t, 2, func(e *env) {
		e.mustSend("PUT", "/v1/nodes/n1/config", `{"log":{"level":"ERROR"}}`)
		level := func(node string) string {
			body := string(e.send("GET", "/v1/nodes/"+node+"/config", "").body)
			_, rest, _ := strings.Cut(body, `"level":"`)
			got, _, _ := strings.Cut(rest, `"`)
			return got
		}
		if l1, l2 := level("n1"), level("n2"); l1 != "ERROR" || l2 != "INFO" {
			t.Errorf("log levels after changing n1 = %s and %s", l1, l2)
		}
		e.mustSend("PUT", "/v1/controller/config", `{"log":{"level_linstor_global":"DEBUG"}}`)
		if l1, l2 := level("n1"), level("n2"); l1 != "DEBUG" || l2 != "DEBUG" {
			t.Errorf("log levels after the global change = %s and %s", l1, l2)
		}
		for path, body := range map[string]string{
			"/v1/nodes/n1/config":   `{"log":{"level":"LOUD"}}`,
			"/v1/controller/config": `{"log":{"level":"INFO","level_linstor":"DEBUG"}}`,
		} {
			if r := e.send("PUT", path, body); r.status < http.StatusBadRequest || r.firstEntry().Correction == "" {
				t.Errorf("PUT %s %s returned %d: %s", path, body, r.status, r.body)
			}
		}
	})
}

// unresponsivePeer accepts connections but never responds.
type unresponsivePeer struct{ link.Peer }

func (unresponsivePeer) Hello(ctx context.Context, _ wire.Hello) (wire.Welcome, error) {
	<-ctx.Done()
	return wire.Welcome{}, ctx.Err()
}

// TestUnresponsiveSatelliteDoesNotBlockRequest covers a host whose port is open but whose satellite hangs.
// The request must return promptly, so that the client does not assume that the controller hangs.
func TestUnresponsiveSatelliteDoesNotBlockRequest(t *testing.T) {
	run(t, 1, func(e *env) {
		e.AddNode("n2", gib)
		e.WrapLink = func(n *cluster.Node, p link.Peer) link.Peer {
			if n.Name == "n2" {
				return unresponsivePeer{p}
			}
			return p
		}
		start := time.Now()
		r := e.send("POST", "/v1/nodes", nodeBody("n2"))
		if elapsed := time.Since(start); r.status != http.StatusCreated || elapsed > 10*time.Second {
			t.Errorf("the request returned %d after %s", r.status, elapsed)
		}
		if !strings.Contains(string(r.body), "still connecting") {
			t.Errorf("the response does not report the connection state: %s", r.body)
		}
	})
}

func TestAlertsLinkToTheirRunbooks(t *testing.T) {
	run(t, 1, func(e *env) {
		// The API of the test cluster requires no authentication, which raises an alert.
		alerts := decode[v1.ClusterStatus](e.mustSend("GET", "/v1/status", "")).Alerts
		if len(alerts) == 0 {
			t.Fatal("there is no alert")
		}
		for _, a := range alerts {
			if a.Runbook != v1.RunbookURL(a.Kind) {
				t.Errorf("alert %s links to %q", a.Kind, a.Runbook)
			}
		}
	})
}
