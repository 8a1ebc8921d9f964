package resource_test

import (
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// A port is not reused while a node still has it as the address of a deleted peer, and is free again afterward.
func TestPortOfDeletedReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		portOnN2 := func(name string) int {
			path := "/v1/resource-definitions/" + name + "/resources/n2"
			c.DefineResource(name, nil)
			c.Must("POST", path, clustertest.ReplicaRequest("n2", "pool"))
			return int(cluster.Get[v1.Resource](c, path).LayerObject.DRBD.TCPPorts[0])
		}
		c.CreateSingleReplicaGroup("n1")
		c.Spawn("one", "old")
		c.Must("POST", "/v1/resource-definitions/old/resources/n2/make-available", nil)
		c.Node("n1").Machine.SetFaults(clustertest.FailCommands("drbdadm"))
		c.Call("DELETE", "/v1/resource-definitions/old/resources/n2?wait=5s", nil)
		c.AwaitDisks("old", map[string]string{"n1": "UpToDate"})
		if port := portOnN2("early"); port != 7001 {
			t.Errorf("got port %d while n1 still has 7000 as an address of n2, want 7001", port)
		}
		c.Node("n1").Machine.SetFaults(clustertest.FailCommands())
		time.Sleep(5 * time.Minute)
		if port := portOnN2("late"); port != 7000 {
			t.Errorf("got port %d after n1 has applied the deletion, want 7000", port)
		}
	})
}
