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
		c.ExpectRejected("POST", enter("n2"), nil, "(node 'n1' is offline)")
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

func TestMaintenanceWithOwner(t *testing.T) {
	run(t, "three", func(c fixture) {
		in, out := v1.MaintenanceEnter{Owner: "robot"}, v1.MaintenanceExit{Owner: "robot", Force: true}
		expectMode := func(owner string) {
			t.Helper()
			time.Sleep(5 * time.Second)
			if n := cluster.Get[v1.Node](c, "/v1/nodes/n1"); !n.Maintenance || n.MaintenanceOwner != owner {
				t.Fatalf("maintenance is %t with owner %q, want owner %q", n.Maintenance, n.MaintenanceOwner, owner)
			}
		}
		c.Must("POST", enter("n1"), in)
		c.Must("POST", enter("n1"), in)
		expectMode("robot")

		// Entering again supersedes a pending exit.
		c.Must("POST", exit("n1"), v1.MaintenanceExit{AfterRestart: true})
		c.Must("POST", enter("n1"), in)
		c.Reboot("n1")
		time.Sleep(2 * time.Minute)
		expectMode("robot")

		c.Must("POST", enter("n1"), nil)
		c.Must("POST", enter("n1"), in)
		c.Must("POST", exit("n1"), out)
		expectMode("")

		c.PowerOff("n3")
		time.Sleep(time.Minute)
		c.ExpectRejected("POST", enter("n1"), in, "resource 'data' would")
	})
}

// Without the wait of a regular exit, the risk alone keeps the next node in service until the resync has ended.
func TestNextNodeWaitsAfterForcedExit(t *testing.T) {
	for _, group := range []string{"two", "three"} {
		run(t, group, func(c fixture) {
			in := v1.MaintenanceEnter{Owner: "robot", StopUnreplicated: true}
			c.Must("POST", enter("n1"), in)
			c.PowerOff("n1")
			time.Sleep(time.Minute)
			c.WriteData("n2", "new")
			c.Must("POST", exit("n1"), v1.MaintenanceExit{Owner: "robot", Force: true})
			time.Sleep(time.Second)
			c.ExpectRejected("POST", enter("n2"), in, "resource 'data' would")
			c.PowerOn("n1")
			for range 6000 {
				if status, _ := c.Call("POST", enter("n2"), in); status < 400 {
					break
				}
				time.Sleep(10 * time.Millisecond)
			}
			if !cluster.Get[v1.Node](c, "/v1/nodes/n2").Maintenance {
				t.Fatal("n2 was never accepted")
			}
			c.PowerOff("n2")
			time.Sleep(time.Minute)
			c.ExpectReads("new", "n1")
		})
	}
}

func TestStopUnreplicated(t *testing.T) {
	run(t, "three", func(c fixture) {
		c.DefineResource("single", nil)
		c.Must("POST", "/v1/resource-definitions/single/resources/n1", clustertest.ReplicaRequest("n1", "pool"))
		c.Must("POST", "/v1/resource-definitions/single/resources/n2/make-available", v1.ResourceMakeAvailable{})
		time.Sleep(10 * time.Second)
		in := v1.MaintenanceEnter{StopUnreplicated: true}
		c.ExpectRejected("POST", enter("n1"), in, "resource 'single' would")
		c.Must("DELETE", "/v1/resource-definitions/single/resources/n2", nil)
		c.ExpectRejected("POST", enter("n1"), nil, "resource 'single' would")
		c.Must("POST", enter("n1"), in)
		c.expect(time.Second, v1.OperationSucceeded)
	})
}
