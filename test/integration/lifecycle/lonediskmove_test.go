package lifecycle_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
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
