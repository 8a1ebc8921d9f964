package deletion_test

import (
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const replicasOfData = "/v1/resource-definitions/data/resources"

// withData runs a test with the resource "data", which has the content "old".
func withData(t *testing.T, nodes int, disks []string, test func(*testing.T, *clustertest.Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, nodes)
		defer c.Close()
		c.DefineResource("data", nil)
		var replicas []v1.ResourceCreate
		for _, node := range disks {
			replicas = append(replicas, clustertest.ReplicaRequest(node, "pool"))
		}
		c.Must("POST", replicasOfData, replicas)
		c.WriteData(disks[0], "old")
		test(t, c)
	})
}

func settle() { time.Sleep(2 * time.Minute) } // simulated time

// writeThroughAnInterruption uses n1, whose satellite is stopped, and then lets whatever was pending finish.
func writeThroughAnInterruption(t *testing.T, c *clustertest.Cluster, closesFirst bool) {
	t.Helper()
	n1 := c.Node("n1")
	c.Network.Isolate("n1")
	settle()
	c.Network.HealAll()
	settle()
	if !closesFirst {
		n1.Start(c.Logger())
		settle()
	}
	c.WriteData("n1", "last")
	if err := n1.Machine.Release(clustertest.DRBDDevice); err != nil {
		t.Fatal(err)
	}
	if closesFirst {
		n1.Start(c.Logger())
	}
	settle()
	c.ExpectReads("last", "n2")
}

func TestReplicaThatIsUsedWithoutItsSatelliteIsNotDeleted(t *testing.T) {
	withData(t, 3, []string{"n1", "n2"}, func(t *testing.T, c *clustertest.Cluster) {
		c.HoldOpen("n1")
		c.Node("n1").Stop()
		settle()
		c.ExpectRejected("DELETE", replicasOfData+"/n1", nil, "in use")
		c.ExpectRejected("DELETE", "/v1/nodes/n1/lost", nil, "is running")
		c.ExpectRejected("PUT", "/v1/nodes/n1/evict", nil, "still replicating")
		writeThroughAnInterruption(t, c, true)
	})
}

func TestDeletionOfAReplicaFailsIfItIsOpenedWithoutItsSatellite(t *testing.T) {
	for _, nodes := range []int{2, 3} {
		withData(t, nodes, []string{"n1", "n2"}, func(t *testing.T, c *clustertest.Cluster) {
			c.Node("n1").Stop()
			settle()
			c.Call("DELETE", replicasOfData+"/n1?wait=1s", nil)
			settle()
			c.HoldOpen("n1")
			writeThroughAnInterruption(t, c, true)
		})
	}
}

func TestCanceledDeletionRestoresTheReplicaCount(t *testing.T) {
	const definition = "/v1/resource-definitions/data"
	for stated, want := range map[int32]int{0: 3, 2: 2} {
		withData(t, 3, []string{"n1", "n2", "n3"}, func(t *testing.T, c *clustertest.Cluster) {
			expectCount := func(want int) {
				t.Helper()
				d, _ := c.World().Definitions.Get("data")
				if got := replica.DesiredCount(c.World(), d); got != want {
					t.Fatalf("the replica count is %d, want %d", got, want)
				}
			}
			expectCount(3)
			c.Node("n1").Stop()
			settle()
			c.Call("DELETE", replicasOfData+"/n1?wait=1s", nil)
			expectCount(2)
			if stated > 0 {
				c.Must("PUT", definition, v1.ResourceDefinitionModify{ReplicaCount: &stated})
			}
			c.HoldOpen("n1")
			c.Node("n1").Start(c.Logger())
			settle()
			if r, ok := c.World().Resources.Get("data", "n1"); !ok || r.Deleting != nil {
				t.Fatalf("the deletion was not canceled: %+v", r)
			}
			expectCount(want)
		})
	}
}

func TestReplicaThatBecomesTheTiebreakerDoesNotRestoreTheCount(t *testing.T) {
	withData(t, 3, []string{"n1", "n2", "n3"}, func(t *testing.T, c *clustertest.Cluster) {
		c.Must("DELETE", replicasOfData+"/n1", nil)
		settle()
		d, _ := c.World().Definitions.Get("data")
		r, _ := c.World().Resources.Get("data", "n1")
		if count := replica.DesiredCount(c.World(), d); count != 2 || r == nil || r.HasLoweredCount {
			t.Errorf("the replica count is %d, and the tiebreaker is %+v", count, r)
		}
	})
}

func TestExcludedReplicaThatReturnsInUseIsKept(t *testing.T) {
	withData(t, 2, []string{"n1", "n2"}, func(t *testing.T, c *clustertest.Cluster) {
		c.Node("n1").Stop()
		c.Network.Isolate("n1")
		c.HoldOpen("n1")
		c.Call("DELETE", replicasOfData+"/n1?wait=1s", nil)
		writeThroughAnInterruption(t, c, false)
	})
}

func TestDeletionWaitsForAWriterThatIsCutOff(t *testing.T) {
	withData(t, 2, []string{"n1", "n2"}, func(t *testing.T, c *clustertest.Cluster) {
		c.HoldOpen("n1")
		c.Node("n1").Stop()
		c.Network.Isolate("n1")
		settle()
		c.Call("DELETE", replicasOfData+"/n1?wait=1s", nil)
		writeThroughAnInterruption(t, c, true)
	})
}

func TestEvacuationKeepsTheWritesOfANodeWithoutSatellite(t *testing.T) {
	withData(t, 2, []string{"n1"}, func(t *testing.T, c *clustertest.Cluster) {
		c.HoldOpen("n1")
		c.Network.HoldResync(true)
		c.Call("PUT", "/v1/nodes/n1/evacuate?wait=1s", nil)
		time.Sleep(20 * time.Second) // simulated time
		c.Node("n1").Stop()
		c.Network.HoldResync(false)
		settle()
		writeThroughAnInterruption(t, c, true)
		if _, remains := c.World().Resources.Get("data", "n1"); remains {
			_, body := c.Call("GET", "/v1/explain/resources/data", nil)
			t.Errorf("the evacuation has not finished: %s", body)
		}
	})
}

func TestDeletedDiskThatStillRunsCausesNoSecondWriter(t *testing.T) {
	for _, isKnownOffline := range []bool{false, true} {
		withData(t, 3, []string{"n1", "n2"}, func(t *testing.T, c *clustertest.Cluster) {
			c.Must("POST", replicasOfData+"/n3/make-available", v1.ResourceMakeAvailable{})
			c.HoldOpen("n1")
			c.Node("n2").Stop()
			if isKnownOffline {
				settle()
			}
			c.Call("DELETE", replicasOfData+"/n2?wait=1s", nil)
			settle()
			c.Network.Isolate("n1")
			settle()
			isSplit := c.Node("n3").Machine.WriteContent(clustertest.DRBDDevice, simhost.KeyUserData, "new") == nil
			if isSplit && c.Node("n1").DRBD.WriteError("data") == nil {
				t.Error("both n1 and n3 can write")
			}
		})
	}
}

func TestCanceledDeletionOfAnUnreachableDiskDoesNotStopIO(t *testing.T) {
	withData(t, 3, []string{"n1", "n2"}, func(t *testing.T, c *clustertest.Cluster) {
		c.HoldOpen("n1")
		n2 := c.Node("n2")
		n2.Machine.PowerLoss(0)
		n2.Stop()
		c.Call("DELETE", replicasOfData+"/n2?wait=1s", nil)
		settle()
		c.Network.Isolate("n1")
		c.Call("POST", replicasOfData+"/n2/make-available?wait=1s", v1.ResourceMakeAvailable{Diskful: true})
		n2.Machine.Restart()
		n2.Start(c.Logger())
		settle()
		c.WriteData("n1", "alone")
		if n2.Machine.WriteContent(clustertest.DRBDDevice, simhost.KeyUserData, "split") == nil {
			t.Error("both n1 and n2 can write")
		}
		c.Network.HealAll()
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "Diskless"})
	})
}

func TestStoppedControllerDoesNotBlockTheOtherVolumes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newRace(t, nil, "n1", "n2")
		defer c.Close()
		devices := c.devices("n1")
		c.deaf.Store(c.Node("n3"))
		c.Call("DELETE", aa+"/volume-definitions/0?wait=1s", nil)
		c.StopController()
		time.Sleep(3 * time.Minute) // simulated time
		c.write("n1", devices[1], "usable")
		c.deaf.Store(nil)
		c.StartController()
	})
}
