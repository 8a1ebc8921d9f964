package node_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// TestLeftoversOfLostNode registers a lost node again while it still has its old resources. They must be
// reported but not touched, and new volumes must get numbers that are free on that node.
func TestLeftoversOfLostNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Spawn("three", "old")
		c.AwaitDisks("old", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
		c.Node("n3").Disconnect()
		time.Sleep(time.Minute) // simulated time
		c.Must("DELETE", "/v1/nodes/n3/lost", nil)
		c.Must("DELETE", "/v1/resource-definitions/old", nil)
		c.Node("n3").AllowConnections()
		c.Register("n3")
		time.Sleep(time.Minute) // simulated time
		if node := cluster.Get[v1.Node](c, "/v1/nodes/n3"); !strings.Contains(strings.Join(node.Warnings, " "),
			"no replica: old.") {
			t.Errorf("no warning about the leftovers on the node: %+v", node)
		}
		c.Spawn("three", "data")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
		if running := c.Node("n3").DRBD.ResourceNames(); len(running) != 2 {
			t.Errorf("DRBD resources on n3 = %v, want two", running)
		}
	})
}

// TestLeftoverBlocksNewReplica checks that the leftovers of a resource on a formerly lost node block a new
// replica there. Automatic placement picks other nodes, and an explicit request gets an error that says what
// to do.
func TestLeftoverBlocksNewReplica(t *testing.T) {
	for _, reboot := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.WithDRBD(t, 4)
			defer c.Close()
			c.Spawn("three", "old")
			replicas := cluster.Get[[]v1.Resource](c, "/v1/resource-definitions/old/resources")
			lost := replicas[len(replicas)-1].NodeName
			c.Node(lost).Disconnect()
			time.Sleep(time.Minute) // simulated time
			c.Must("DELETE", "/v1/nodes/"+lost+"/lost", nil)
			if reboot {
				c.Node(lost).Stop()
				c.Node(lost).Machine.PowerLoss(-1)
				c.Node(lost).Start(c.Logger())
			}
			c.Node(lost).AllowConnections()
			c.Register(lost)
			time.Sleep(2 * time.Minute) // simulated time
			c.Must("POST", "/v1/resource-definitions/old/autoplace", v1.AutoPlaceRequest{})
			for _, r := range cluster.Get[[]v1.Resource](c, "/v1/resource-definitions/old/resources") {
				if r.NodeName == lost {
					t.Errorf("reboot %v: a replica was placed on %s", reboot, lost)
				}
			}
			status, resp := c.Call("POST", "/v1/resource-definitions/old/resources",
				[]v1.ResourceCreate{clustertest.ReplicaRequest(lost, "pool")})
			if !strings.Contains(string(resp), "remove") {
				t.Errorf("reboot %v: creating a replica explicitly returned %d, %s", reboot, status, resp)
			}
		})
	}
}
