package api

import (
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// TestSafeModeWaitsForConfirmation starts a controller whose database has lost a replica. The controller must
// send no instructions and evict no node until the user has reviewed and confirmed the changes, however long
// that takes.
func TestSafeModeWaitsForConfirmation(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	run(t, 3, func(e *env) {
		spawnOnAllNodes(e)
		e.StopController()
		e.Disk().Corrupt("resource", "DATA/N1", "bit rot")
		e.StartController()
		got := cluster.Get[v1.Comparison](e.Cluster, "/v1/controller/comparison")
		if got.SafeMode == "" || len(got.Nodes) != 3 {
			t.Fatalf("got %+v", got)
		}
		if !strings.Contains(strings.Join(got.Missing, " "), "resource 'data': replicas (now on n1, n2, n3)") {
			t.Errorf("the lost replica is not listed: %q", got.Missing)
		}
		for _, n := range got.Nodes {
			if !n.Reachable || len(n.Steps) > 0 {
				t.Errorf("node %s: %+v", n.Node, n)
			}
		}
		time.Sleep(5 * time.Hour) // simulated time
		status := cluster.Get[v1.ClusterStatus](e.Cluster, "/v1/status")
		if !slices.ContainsFunc(status.Alerts, func(n v1.Alert) bool { return n.Kind == v1.AlertSafeMode }) {
			t.Errorf("no safe mode alert: %+v", status.Alerts)
		}
		if slices.ContainsFunc(status.Alerts, func(n v1.Alert) bool { return n.Kind == v1.AlertUnavailable }) {
			t.Errorf("resources are reported as unreachable although no node was queried: %+v", status.Alerts)
		}
		e.Node("n2").Disconnect()
		e.send("PUT", "/v1/controller/comparison", "").wantStatus(500)
		e.Node("n2").AllowConnections()
		e.mustSend("PUT", "/v1/controller/comparison", "")
		if _, ok := e.World().Resources.Get("data", "n1"); !ok {
			t.Error("the lost replica was not recovered")
		}
		time.Sleep(time.Second) // simulated time, less than the backoff that the connections have reached
		if nodes := cluster.Get[v1.ClusterStatus](e.Cluster, "/v1/status").Nodes; nodes.Online != 3 {
			t.Errorf("nodes after the confirmation: %+v", nodes)
		}
		for _, node := range []string{"n1", "n2", "n3"} {
			if _, err := await(e, "/v1/nodes/"+node, func(n v1.Node) bool {
				return n.ConnectionStatus == "ONLINE" && !slices.Contains(n.Flags, "EVICTED")
			}); err != nil {
				t.Error(err)
			}
		}
	})
}
