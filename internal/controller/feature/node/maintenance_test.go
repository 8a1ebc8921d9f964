package node_test

import (
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/gateway"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

func enter(node string) string { return "/v1/nodes/" + node + "/maintenance/enter" }
func exit(node string) string  { return "/v1/nodes/" + node + "/maintenance/exit" }

// fixture is a cluster of three nodes with the resource "data". All sleeps are in simulated time.
type fixture struct {
	*clustertest.Cluster
	t *testing.T
}

func run(t *testing.T, group string, test func(fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := fixture{clustertest.WithDRBD(t, 3), t}
		defer c.Close()
		c.Spawn(group, "data")
		time.Sleep(10 * time.Second)
		test(c)
	})
}

// expect checks the state that the latest operation has after some time.
func (c fixture) expect(after time.Duration, want v1.OperationState) {
	c.t.Helper()
	time.Sleep(after)
	if op := cluster.Get[[]v1.Operation](c, "/v1/operations")[0]; op.State != want {
		c.t.Fatalf("got %+v with problem %+v, want state %s", op, op.Problem, want)
	}
}

func TestOnlyOneNodeAtATime(t *testing.T) {
	for _, group := range []string{"two", "three"} {
		run(t, group, func(c fixture) {
			for _, node := range []string{"n1", "n2", "n3"} {
				c.Must("POST", enter(node), nil)
				c.expect(time.Second, v1.OperationSucceeded)
				others := clustertest.OtherNodes(node)
				for _, other := range others {
					c.ExpectRejected("POST", enter(other), nil, "resource 'data' would", "--force")
				}
				c.Must("POST", exit(node), v1.MaintenanceExit{AfterRestart: true})
				c.expect(time.Minute, v1.OperationRunning)
				c.WriteData(others[0], node)
				c.Reboot(node)
				c.expect(time.Minute, v1.OperationSucceeded)
				c.ExpectReads(node, node)
			}
		})
	}
}

func TestOfflineNode(t *testing.T) {
	run(t, "three", func(c fixture) {
		c.Must("PUT", "/v1/nodes/n1", v1.NodeModify{
			OverrideProps: map[string]string{"DrbdOptions/AutoEvictAllowEviction": "true"}})
		c.Must("POST", enter("n1"), nil)
		c.ExpectRejected("POST", "/v1/resource-groups/three/spawn",
			v1.ResourceGroupSpawn{ResourceDefinitionName: "new", VolumeSizes: []int64{8192}}, "maintenance")
		c.Node("n1").Stop()
		c.StopController()
		c.StartController()
		for _, inMaintenance := range []bool{true, false} {
			time.Sleep(2 * time.Minute)
			n, alerts := cluster.Get[v1.Node](c, "/v1/nodes/n1"), c.AlertsOfKind(v1.AlertNode)
			if (n.EvictionTimestamp == 0) != inMaintenance || (len(alerts) == 0) != inMaintenance {
				c.t.Errorf("in maintenance: %v; node %+v, alerts %+v", inMaintenance, n, alerts)
			}
			if inMaintenance {
				c.Must("POST", exit("n1"), nil)
				c.expect(31*time.Minute, v1.OperationFailed)
				c.Must("POST", exit("n1"), v1.MaintenanceExit{Force: true})
			}
		}
		c.ExpectRejected("POST", enter("n2"), nil, "would lose quorum")
		clustertest.ExpectWarning(c.t, c.Must("POST", enter("n2"), v1.MaintenanceEnter{Force: true}), "at risk")
	})
}

// TestTargetMoves also checks that a target returns to the node if no other node starts it.
func TestTargetMoves(t *testing.T) {
	run(t, "three", func(c fixture) {
		p := clustertest.NewPromoterCluster(c.Cluster)
		p.StartPromoter("n1")
		defer p.StopPromoter("n1")
		c.Call("POST", "/api/v2/iscsi", json.RawMessage(`{"iqn":"iqn.2026-01.com.example:disk","resource_group":"three",
			"service_ips":["10.0.0.50/24"],"volumes":[{"number":1,"size_kib":8192}]}`))
		expectServedBy := func(want string) {
			target, _ := c.World().TargetOf("disk")
			if got := gateway.ActiveNode(c.World(), target); got != want {
				c.t.Errorf("the target is served by %q, want %s", got, want)
			}
		}
		c.Must("POST", enter("n1"), nil)
		c.expect(5*time.Minute, v1.OperationFailed)
		expectServedBy("n1")
		p.StartPromoter("n2")
		defer p.StopPromoter("n2")
		c.Must("POST", enter("n1"), nil)
		c.expect(time.Minute, v1.OperationSucceeded)
		expectServedBy("n2")
	})
}
