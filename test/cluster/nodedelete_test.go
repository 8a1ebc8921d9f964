package cluster

import (
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
)

// TestNodeDeletedWithItsCopies: a node goes with the resources on it, unless somebody uses one
// of them or no other node has the data.
func TestNodeDeletedWithItsCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := replicated(t, 3)
		defer c.Close()
		c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "on12", SelectFilter: &v1.AutoSelectFilter{
			PlaceCount: new(v1.FlexInt(2)), NodeNameList: []string{"n1", "n2"}}})
		spawn(c, "on12", "data")
		awaitDisks(t, c, "data", map[string]string{"n1": up, "n2": up, "n3": "Diskless"})
		machine := c.Node("n1").Machine
		if err := machine.Hold(drbdDevice); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // simulated time
		refused(c, "DELETE", "/v1/nodes/n1", nil, "in use", "'data'")
		machine.Release(drbdDevice)
		time.Sleep(time.Minute) // simulated time
		c.Must("DELETE", "/v1/nodes/n1", nil)
		time.Sleep(time.Minute) // simulated time
		if status, body := c.Call("GET", "/v1/nodes/n1", nil); status != http.StatusNotFound {
			t.Errorf("the node stays: %s", body)
		}
		if disks(c, "data")["n2"] != up {
			t.Errorf("the disks are %v", disks(c, "data"))
		}
		refused(c, "DELETE", "/v1/nodes/n2", nil, "last good copy", "'data'")
	})
}

const availableOnN1 = "/v1/resource-definitions/data/resources/n1/make-available"

// stuckDeleting begins to delete n1, which cannot take down its copy of data for now.
func stuckDeleting(t *testing.T) *Cluster {
	t.Helper()
	c := replicated(t, 3)
	spawn(c, "three", "data")
	awaitDisks(t, c, "data", map[string]string{"n1": up, "n2": up, "n3": up})
	put(t, c, "n1", "precious")
	time.Sleep(time.Minute) // simulated time
	c.Node("n1").Machine.SetFaults(failing("drbdsetup"))
	c.Call("DELETE", "/v1/nodes/n1?wait=false", nil) // the answer may tell of the failing command
	return c
}

func awaitN1Gone(t *testing.T, c *Cluster) {
	t.Helper()
	c.Node("n1").Machine.SetFaults(nil)
	time.Sleep(5 * time.Minute) // simulated time
	if status, body := c.Call("GET", "/v1/nodes/n1", nil); status != http.StatusNotFound {
		t.Errorf("the node answers %d %s; the disks are %v", status, body, disks(c, "data"))
	}
}

// TestNodeDeletionKeepsNoReplica: a client cannot keep a replica on a node that is being deleted.
func TestNodeDeletionKeepsNoReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := stuckDeleting(t)
		defer c.Close()
		refused(c, "POST", availableOnN1, v1.ResourceMakeAvailable{}, "being deleted")
		awaitN1Gone(t, c)
	})
}

// TestLastCopyLeavesDeletedNode: the other copies are lost while a node is being deleted. Its copy
// is taken back, moves to another node, and the deletion ends.
func TestLastCopyLeavesDeletedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := stuckDeleting(t)
		defer c.Close()
		for _, node := range []string{"n2", "n3"} {
			c.Node(node).Stop()
			c.Network.Isolate(node)
		}
		time.Sleep(time.Minute) // simulated time
		c.Must("DELETE", "/v1/nodes/n2/lost", nil)
		c.Must("DELETE", "/v1/nodes/n3/lost", nil)
		c.Call("POST", availableOnN1+"?wait=false", v1.ResourceMakeAvailable{})
		c.AddNode("n4", 64<<20)
		c.Register("n4")
		awaitN1Gone(t, c)
		reads(t, c, "precious", "n4")
	})
}

// TestDoctorWithoutReplication: a resource without DRBD is not well while its node is away.
func TestDoctorWithoutReplication(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := replicated(t, 2)
		defer c.Close()
		c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "plain", SelectFilter: &v1.AutoSelectFilter{
			PlaceCount: new(v1.FlexInt(1)), NodeNameList: []string{"n1"}, LayerStack: []string{"storage"}}})
		spawn(c, "plain", "data")
		if all := Get[[]v1.Diagnosis](c, "/v1/doctor"); len(all) != 1 || !all[0].Healthy {
			t.Errorf("before anything is wrong: %+v", all)
		}
		c.Node("n1").Stop()
		time.Sleep(time.Minute) // simulated time
		if f, ok := finding(c, v1.DoctorUnreachable); !ok || !slices.Equal(f.Nodes, []string{"n1"}) {
			t.Errorf("the doctor says %+v", Get[[]v1.Diagnosis](c, "/v1/doctor"))
		}
		c.Must("DELETE", "/v1/nodes/n1/lost", nil)
		if _, ok := finding(c, v1.DoctorNoReplica); !ok {
			t.Errorf("the doctor says %+v", Get[[]v1.Diagnosis](c, "/v1/doctor"))
		}
	})
}
