package lifecycle_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// copyLoneDisk leaves n1 as the only active disk, and lets start put a copy on n4. The satellite of n1 is disconnected
// before it can report that n4 has caught up.
func copyLoneDisk(t *testing.T, start func(*clustertest.Cluster)) *clustertest.Cluster {
	t.Helper()
	c := clustertest.WithDRBD(t, 4)
	placeOnFirstNodes(c, "three")
	c.WriteData("n1", "oldest")
	setActive(c, "deactivate", "n3")
	c.WriteData("n1", "old")
	setActive(c, "deactivate", "n2")
	c.WriteData("n1", "new")
	c.Network.HoldResync(true)
	start(c)
	time.Sleep(time.Minute) // simulated time
	c.Node("n1").Disconnect()
	c.Network.HoldResync(false)
	time.Sleep(time.Minute) // simulated time
	return c
}

func expectN4IsNewest(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	time.Sleep(time.Minute) // simulated time
	if _, exists := c.World().Resources.Get("data", "n1"); exists {
		t.Fatal("the replica on n1 still exists")
	}
	c.ExpectActionableError("DELETE", dataPath+"/resources/n4", nil, "last good replica")
	setActive(c, "deactivate", "n4")
	setActive(c, "activate", "n2")
	expectNoWrites(t, c, "n2")
	setActive(c, "activate", "n4")
	c.ExpectReads("new", "n2", "n4")
}

func TestMovedLoneDiskStaysTheNewest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := copyLoneDisk(t, func(c *clustertest.Cluster) {
			c.Must("POST", dataPath+"/resources/n4/make-available", nil)
			c.Must("PUT", dataPath+"/resources/n4/migrate-disk/n1", nil)
		})
		defer c.Close()
		c.Node("n1").AllowConnections()
		expectN4IsNewest(t, c)
	})
}

func TestCopySucceedsALostLoneDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := copyLoneDisk(t, func(c *clustertest.Cluster) {
			c.Must("POST", dataPath+"/resources/n4/make-available", map[string]any{"diskful": true})
		})
		defer c.Close()
		powerOff(c, "n1")
		c.Must("DELETE", "/v1/nodes/n1/lost", nil)
		expectN4IsNewest(t, c)
	})
}

// The metadata of n2 has never seen n4, so DRBD does not miss its vote.
func TestStaleDiskAwaitsADiskThatItHasNeverSeen(t *testing.T) {
	for name, leave := range map[string][2]func(*clustertest.Cluster){
		"deactivated": {
			func(c *clustertest.Cluster) { setActive(c, "deactivate", "n4") },
			func(c *clustertest.Cluster) { setActive(c, "activate", "n4") }},
		"offline": {
			func(c *clustertest.Cluster) { powerOff(c, "n4") },
			func(c *clustertest.Cluster) { powerOn(c, "n4") }},
	} {
		t.Run(name, func(t *testing.T) {
			withEachLayout(t, func(t *testing.T, c *clustertest.Cluster) {
				// A write without the peers leaves a bitmap UUID in the unused slots of n2.
				c.Network.Isolate("n1")
				c.Node("n2").Machine.WriteContent(clustertest.DRBDDevice, simhost.KeyUserData, "old")
				c.Network.HealAll()
				setActive(c, "deactivate", "n2")
				leaveN1Alone(c)
				c.Must("POST", dataPath+"/resources/n4/make-available", map[string]any{"diskful": true})
				time.Sleep(time.Minute) // simulated time
				c.Must("DELETE", dataPath+"/resources/n1", nil)
				c.Call("DELETE", dataPath+"/resources/n3", nil)
				time.Sleep(time.Minute) // simulated time
				leave[0](c)
				setActive(c, "activate", "n2")
				expectNoWrites(t, c, "n1", "n2", "n3")
				leave[1](c)
				c.ExpectReads("new", "n2", "n4")
				c.WriteData("n2", "newer")
			})
		})
	}
}

// useLoneDisk leaves n1 as the only active disk, and opens it.
func useLoneDisk(c *clustertest.Cluster) {
	setActive(c, "deactivate", "n2")
	leaveN1Alone(c)
	c.HoldOpen("n1")
}

func TestOfflineDiskIsNotActivatedBesideTheLoneDisk(t *testing.T) {
	withEachLayout(t, func(t *testing.T, c *clustertest.Cluster) {
		useLoneDisk(c)
		powerOff(c, "n2")
		c.ExpectActionableError("POST", dataPath+"/resources/n2/activate", nil, "node 'n2' is offline")
		c.WriteData("n1", "newer")
		powerOn(c, "n2")
		setActive(c, "activate", "n2")
		c.ExpectData("data", "newer", "n2")
	})
}

func TestActivationOfAnUnreachableDiskDoesNotStopAnApplication(t *testing.T) {
	withEachLayout(t, func(t *testing.T, c *clustertest.Cluster) {
		useLoneDisk(c)
		c.Network.Cut("n1", "n2")
		setActive(c, "activate", "n2")
		c.Node("n1").Stop()
		time.Sleep(time.Minute) // simulated time
		c.Node("n1").Start(c.Logger())
		time.Sleep(time.Minute) // simulated time
		c.WriteData("n1", "newer")
		expectNoWrites(t, c, "n2", "n3", "n4")
		c.Network.HealAll()
		time.Sleep(time.Minute) // simulated time
		c.WriteData("n1", "newest")
		c.ExpectData("data", "newest", "n2")
	})
}

func TestNewDiskDoesNotUseADiskThatAwaitsAnOfflineOne(t *testing.T) {
	for _, node := range []string{"n3", "n4"} {
		t.Run(node, func(t *testing.T) {
			withEachLayout(t, func(t *testing.T, c *clustertest.Cluster) {
				setActive(c, "deactivate", "n2")
				leaveN1Alone(c)
				powerOff(c, "n1")
				setActive(c, "activate", "n2")
				c.Call("POST", dataPath+"/resources/"+node, clustertest.ReplicaRequest(node, "pool"))
				time.Sleep(time.Minute) // simulated time
				expectNoWrites(t, c, "n2", "n3", "n4")
				powerOn(c, "n1")
				c.ExpectReads("new", "n1", "n2")
			})
		})
	}
}

func TestNewDiskDoesNotUseADiskThatRestartedAlone(t *testing.T) {
	withEachLayout(t, func(t *testing.T, c *clustertest.Cluster) {
		powerOff(c, "n2")
		leaveN1Alone(c)
		powerOff(c, "n1")
		powerOn(c, "n2")
		c.Call("POST", dataPath+"/resources/n4", clustertest.ReplicaRequest("n4", "pool"))
		time.Sleep(time.Minute) // simulated time
		expectNoWrites(t, c, "n2", "n3", "n4")
		powerOn(c, "n1")
		c.ExpectReads("new", "n1", "n2")
	})
}
