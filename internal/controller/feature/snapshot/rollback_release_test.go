package snapshot_test

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const dataReplicas = "/v1/resource-definitions/data/resources/"

// rollBackWithoutN3 rolls back a resource with three disks while n3 is down, and then writes "latest" to it.
func rollBackWithoutN3(c *clustertest.Cluster) {
	c.WriteData("n1", "snapshot")
	c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "s1"})
	c.WriteData("n1", "discarded")
	time.Sleep(time.Minute) // simulated time
	c.Node("n3").Stop()
	c.Node("n3").Machine.PowerLoss(0)
	time.Sleep(time.Minute) // simulated time
	c.Must("POST", "/v1/resource-definitions/data/snapshot-rollback/s1", nil)
	time.Sleep(time.Minute) // simulated time
	c.WriteData("n1", "latest")
	time.Sleep(time.Minute) // simulated time
}

func TestRollbackDoesNotUndoADeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "pairs",
			SelectFilter: &v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(2))}})
		c.Spawn("pairs", "data")
		c.Must("POST", "/v1/resource-definitions/data/autoplace",
			v1.AutoPlaceRequest{SelectFilter: &v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(3))}})
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
		rollBackWithoutN3(c)
		c.Must("DELETE", dataReplicas+"n3", nil)
		c.Node("n3").Start(c.Logger())
		time.Sleep(5 * time.Minute) // simulated time
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "Diskless"})
		c.ExpectData("data", "latest", "n1", "n2")
		d, _ := c.World().Definitions.Get("data")
		if count := replica.DesiredCount(c.World(), d); count != 2 {
			t.Errorf("balancing would restore %d disks", count)
		}
	})
}

// TestDiskThatARollbackAwaitsIsReported uses the default group, whose place count does not apply.
func TestDiskThatARollbackAwaitsIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, nil)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		c.Node("n1").Stop()
		c.Node("n1").Machine.PowerLoss(0)
		time.Sleep(time.Minute) // simulated time
		c.Must("POST", rollbackAA+"s1", nil)
		time.Sleep(time.Minute) // simulated time
		d, _ := c.World().Definitions.Get("aa")
		if h := health.Of(c.World(), d); h.State != health.StateDegraded || h.Usable != 1 || h.Desired != 2 {
			t.Errorf("the resource is %v with %d of %d replicas", h.State, h.Usable, h.Desired)
		}
		if _, status := c.Call("GET", "/v1/status", nil); !bytes.Contains(status, []byte("missing since a rollback")) {
			t.Errorf("no alert names the rollback: %s", status)
		}
	})
}

// TestRollbackCreatesNoDiskWithoutSource checks that an empty disk does not take the place of the data.
func TestRollbackCreatesNoDiskWithoutSource(t *testing.T) {
	for name, remove := range map[string]func(c *clustertest.Cluster, node string){
		"deleted": func(c *clustertest.Cluster, node string) { c.Must("DELETE", dataReplicas+node, nil) },
		"lost": func(c *clustertest.Cluster, node string) {
			c.Node(node).Stop()
			c.Node(node).Machine.PowerLoss(0)
			time.Sleep(time.Minute) // simulated time
			c.Must("DELETE", "/v1/nodes/"+node+"/lost", nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, _ := clustertest.WithThreeReplicas(t, 3)
				defer c.Close()
				rollBackWithoutN3(c)
				remove(c, "n1")
				remove(c, "n2")
				c.Node("n3").Start(c.Logger())
				time.Sleep(5 * time.Minute) // simulated time
				if r, ok := c.World().Resources.Get("data", "n3"); ok && r.Diskless == model.Diskful {
					t.Errorf("n3 has a disk: %+v", r)
				}
				if d, _ := c.World().Definitions.Get("data"); d.Rollback != nil || d.DataLost == nil {
					t.Errorf("rollback = %+v, loss of the data = %v", d.Rollback, d.DataLost)
				}
				if got := c.SnapshotData("n3", "data", "s1"); got != "snapshot" {
					t.Errorf("the snapshot on n3 has %q", got)
				}
			})
		})
	}
}

func TestNoReplicaIsDeletedBeforeARollbackHasItsData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, disks := clustertest.WithThreeReplicas(t, 3)
		defer c.Close()
		c.WriteData("n1", "snapshot")
		c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "s1"})
		c.WriteData("n1", "discarded")
		c.Node("n3").Machine.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
			if p.After || p.Op != simhost.OpRemove {
				return simhost.Fault{}
			}
			return simhost.Fault{Kind: simhost.Fail}
		}))
		time.Sleep(time.Minute) // simulated time
		c.Call("POST", "/v1/resource-definitions/data/snapshot-rollback/s1", nil)
		time.Sleep(time.Minute) // simulated time
		for node := range disks {
			c.ExpectRejected("DELETE", dataReplicas+node, nil, "a rollback is replacing")
		}
		c.Node("n3").Machine.SetFaults(nil)
		time.Sleep(5 * time.Minute) // simulated time
		c.AwaitDisks("data", disks)
		c.ExpectData("data", "snapshot", "n1", "n2", "n3")
	})
}
