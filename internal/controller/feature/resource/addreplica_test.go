package resource_test

import (
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// TestAddReplicaKeepsQuorum adds a replica in situations where counting its vote before it is connected would
// cost the existing replicas their quorum. The replica must still be added, and the volume must stay usable.
func TestAddReplicaKeepsQuorum(t *testing.T) {
	for name, tc := range map[string]struct {
		group    string
		nodes    int
		quorum   string
		offline  bool
		newNodes []string
	}{
		"one of two replicas offline": {group: "two", nodes: 4, offline: true, newNodes: []string{"n4"}},
		"one of two replicas offline, two new replicas": {
			group:    "two",
			nodes:    5,
			offline:  true,
			newNodes: []string{"n4", "n5"},
		},
		"one of three replicas offline":   {group: "three", nodes: 4, offline: true, newNodes: []string{"n4"}},
		"single replica, quorum majority": {group: "one", nodes: 3, quorum: "majority", newNodes: []string{"n3"}},
		"single replica, quorum all":      {group: "one", nodes: 3, quorum: "all", newNodes: []string{"n3"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.WithDRBD(t, tc.nodes)
				defer c.Close()
				c.CreateSingleReplicaGroup()
				c.Spawn(tc.group, "data")
				time.Sleep(time.Minute) // simulated time
				if tc.quorum != "" {
					c.Must("PUT", "/v1/resource-definitions/data",
						v1.ResourceDefinitionModify{
							OverrideProps: map[string]string{"DrbdOptions/Resource/quorum": tc.quorum},
						})
				}
				if tc.offline {
					c.Network.Isolate("n2")
					c.Node("n2").Disconnect()
					time.Sleep(time.Minute) // simulated time
				}
				for _, newNode := range tc.newNodes {
					c.Must("POST", "/v1/resource-definitions/data/resources/"+newNode,
						v1.ResourceCreate{Resource: &v1.Resource{Props: map[string]string{"StorPoolName": "pool"}}})
				}
				time.Sleep(time.Minute) // simulated time
				got := c.DiskStates("data")
				for _, node := range append(tc.newNodes, "n1") {
					disk := c.Node(node).DRBD.Inspect("data", 0)
					if got[node] != "UpToDate" || !disk.HasQuorum {
						t.Errorf("%s is %s, quorum %v", node, got[node], disk.HasQuorum)
					}
				}
				if got["n2"] != "" && tc.offline {
					t.Error("the offline node reports disk state", got["n2"])
				}
				c.WriteData("n1", "written")
			})
		})
	}
}

// TestAddReplicaBeforeDRBDDetectsFailure adds a replica when the controller knows that a node is offline, but
// DRBD still reports it as connected. The remaining replica must keep its quorum.
func TestAddReplicaBeforeDRBDDetectsFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 4)
		defer c.Close()
		c.Spawn("two", "data")
		time.Sleep(time.Minute) // simulated time
		c.Node("n2").Disconnect()
		time.Sleep(time.Minute) // simulated time
		c.Call("POST", "/v1/resource-definitions/data/resources/n4",
			v1.ResourceCreate{Resource: &v1.Resource{Props: map[string]string{"StorPoolName": "pool"}}})
		c.Network.Isolate("n2")
		time.Sleep(2 * time.Minute) // simulated time
		got := c.DiskStates("data")
		for _, node := range []string{"n1", "n4"} {
			if disk := c.Node(node).DRBD.Inspect("data", 0); got[node] != "UpToDate" || !disk.HasQuorum {
				t.Fatalf("%s is %s, quorum %v", node, got[node], disk.HasQuorum)
			}
		}
		c.WriteData("n1", "written")
	})
}

// TestReplacementsWhileNodeIsOffline checks that every resource gets a working replacement replica, not only
// the first.
func TestReplacementsWhileNodeIsOffline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 4)
		defer c.Close()
		names := []string{"aa", "bb", "cc"}
		for _, name := range names {
			c.DefineResource(name, nil)
			c.Must("POST", "/v1/resource-definitions/"+name+"/resources",
				[]v1.ResourceCreate{clustertest.ReplicaRequest("n1", "pool"), clustertest.ReplicaRequest("n2", "pool"),
					clustertest.ReplicaRequest("n3", "pool")})
			c.AwaitDisks(name, map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
			if err := c.Node("n1").Machine.WriteContent(c.DevicePath(name, "n1"), simhost.KeyUserData,
				"data of "+name); err != nil {
				t.Fatal(err)
			}
		}
		c.Network.Isolate("n2")
		c.Node("n2").Disconnect()
		time.Sleep(time.Minute) // simulated time
		for _, name := range names {
			c.Must("POST", "/v1/resource-definitions/"+name+"/resources",
				[]v1.ResourceCreate{clustertest.ReplicaRequest("n4", "pool")})
		}
		time.Sleep(time.Minute) // simulated time
		for _, name := range names {
			if got := c.Node("n4").DRBD.Inspect(name, 0); got.Disk != "UpToDate" || got.Data != "data of "+name {
				t.Errorf("replacement replica of %s = %+v", name, got)
			}
		}
		if got := append(c.AlertsOfKind(v1.AlertStandAlone), c.AlertsOfKind(v1.AlertFailed)...); len(got) > 0 {
			t.Errorf("alerts: %+v", got)
		}
	})
}
