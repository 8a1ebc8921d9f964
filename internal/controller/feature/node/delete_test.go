package node_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// TestNodeDeletedWithItsReplicas checks that deleting a node deletes its replicas, unless a replica is in use
// or no other node has its data.
func TestNodeDeletedWithItsReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "on12", SelectFilter: &v1.AutoSelectFilter{
			PlaceCount: new(v1.FlexInt(2)), NodeNameList: []string{"n1", "n2"}}})
		c.Spawn("on12", "data")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "Diskless"})
		machine := c.Node("n1").Machine
		if err := machine.HoldOpen(clustertest.DRBDDevice); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // simulated time
		c.ExpectRejected("DELETE", "/v1/nodes/n1", nil, "in use", "'data'")
		machine.Release(clustertest.DRBDDevice)
		time.Sleep(time.Minute) // simulated time
		c.Must("DELETE", "/v1/nodes/n1", nil)
		time.Sleep(time.Minute) // simulated time
		if status, body := c.Call("GET", "/v1/nodes/n1", nil); status != http.StatusNotFound {
			t.Errorf("the node still exists: %s", body)
		}
		if c.DiskStates("data")["n2"] != "UpToDate" {
			t.Errorf("disk states = %v", c.DiskStates("data"))
		}
		c.ExpectRejected("DELETE", "/v1/nodes/n2", nil, "last UpToDate replica", "'data'")
	})
}

const makeAvailableOnN1 = "/v1/resource-definitions/data/resources/n1/make-available"

// startStuckNodeDeletion returns a cluster in which n1 is being deleted but cannot take down its replica of
// "data".
func startStuckNodeDeletion(t *testing.T) *clustertest.Cluster {
	t.Helper()
	c := clustertest.WithDRBD(t, 3)
	c.Spawn("three", "data")
	c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
	c.WriteData("n1", "precious")
	time.Sleep(time.Minute) // simulated time
	c.Node("n1").Machine.SetFaults(clustertest.FailCommands("drbdsetup"))
	c.Call("DELETE", "/v1/nodes/n1?wait=false", nil) // the response may report the failing command
	return c
}

func awaitN1Deleted(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	c.Node("n1").Machine.SetFaults(nil)
	time.Sleep(5 * time.Minute) // simulated time
	if status, body := c.Call("GET", "/v1/nodes/n1", nil); status != http.StatusNotFound {
		t.Errorf("GET of the deleted node returned %d %s; disk states = %v", status, body, c.DiskStates("data"))
	}
}

// TestNodeDeletionKeepsNoReplica checks that a client cannot retain a replica on a node that is being
// deleted.
func TestNodeDeletionKeepsNoReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startStuckNodeDeletion(t)
		defer c.Close()
		c.ExpectRejected("POST", makeAvailableOnN1, v1.ResourceMakeAvailable{}, "being deleted")
		awaitN1Deleted(t, c)
	})
}

// TestLastReplicaLeavesDeletedNode loses the other replicas while a node is being deleted. The deletion of
// its replica must be canceled, the data must move to another node, and the node deletion must then finish.
func TestLastReplicaLeavesDeletedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startStuckNodeDeletion(t)
		defer c.Close()
		for _, node := range []string{"n2", "n3"} {
			c.Node(node).Stop()
			c.Network.Isolate(node)
		}
		time.Sleep(time.Minute) // simulated time
		c.Must("DELETE", "/v1/nodes/n2/lost", nil)
		c.Must("DELETE", "/v1/nodes/n3/lost", nil)
		c.Call("POST", makeAvailableOnN1+"?wait=false", v1.ResourceMakeAvailable{})
		c.AddNode("n4", 64<<20)
		c.Register("n4")
		awaitN1Deleted(t, c)
		c.ExpectReads("precious", "n4")
	})
}
