package lifecycle_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

func setActive(c *clustertest.Cluster, change string, nodes ...string) {
	for _, node := range nodes {
		c.Must("POST", dataPath+"/resources/"+node+"/"+change, nil)
	}
	time.Sleep(time.Minute) // simulated time
}

func TestStaleDiskAwaitsTheOneDeactivatedLast(t *testing.T) {
	for _, nodes := range []int{2, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.WithDRBD(t, nodes)
				defer c.Close()
				if nodes == 2 {
					c.Spawn("two", "data")
				} else {
					placeOnFirstNodes(c, "two")
				}
				c.WriteData("n1", "old")
				setActive(c, "deactivate", "n1")
				c.WriteData("n2", "new")
				setActive(c, "deactivate", "n2")
				setActive(c, "activate", "n1")
				for r := range c.World().Resources.Under("data") {
					if c.Node(r.Node).Machine.WriteContent(clustertest.DRBDDevice, simhost.KeyUserData, "x") == nil {
						t.Errorf("%s could write on top of the old data", r.Node)
					}
				}
				setActive(c, "activate", "n2")
				c.ExpectReads("new", "n1", "n2")
				c.WriteData("n1", "newer")
			})
		})
	}
}

func TestDiskDeactivatedLastIsUsableAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		placeOnFirstNodes(c, "two")
		setActive(c, "deactivate", "n1", "n2")
		setActive(c, "activate", "n2")
		c.WriteData("n2", "new")
		setActive(c, "activate", "n1")
		c.ExpectReads("new", "n1")
	})
}

func TestStaleMajorityAwaitsTheDiskDeactivatedLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := loneDiskOnN3(t)
		defer c.Close()
		setActive(c, "deactivate", "n3")
		setActive(c, "activate", "n1")
		for _, request := range []string{"activate", "make-available"} {
			c.ExpectActionableError("POST", dataPath+"/resources/n2/"+request, nil, "resource activate n3 data")
		}
		if c.Node("n1").Machine.WriteContent(clustertest.DRBDDevice, simhost.KeyUserData, "x") == nil {
			t.Error("n1 could write on top of the old data")
		}
		setActive(c, "activate", "n3", "n2")
		c.ExpectReads("new", "n1", "n2", "n3")
	})
}

// loneDiskOnN3 returns three disks, of which n3 has been written while the others were inactive.
func loneDiskOnN3(t *testing.T) *clustertest.Cluster {
	t.Helper()
	c := clustertest.WithDRBD(t, 3)
	c.Spawn("three", "data")
	c.WriteData("n1", "old")
	setActive(c, "deactivate", "n1", "n2")
	c.WriteData("n3", "new")
	return c
}

func cutPowerOfN3(c *clustertest.Cluster) {
	c.Node("n3").Stop()
	c.Node("n3").Machine.PowerLoss(0)
	time.Sleep(time.Minute) // simulated time
}

func TestStaleMajorityAwaitsTheOfflineLoneDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := loneDiskOnN3(t)
		defer c.Close()
		cutPowerOfN3(c)
		setActive(c, "activate", "n1")
		c.ExpectActionableError("POST", dataPath+"/resources/n2/activate", nil, "node lost n3")
		if c.Node("n1").Machine.WriteContent(clustertest.DRBDDevice, simhost.KeyUserData, "x") == nil {
			t.Error("n1 could write on top of the old data")
		}
		c.Reboot("n3")
		setActive(c, "activate", "n2")
		c.ExpectReads("new", "n1", "n2", "n3")
	})
}

func TestActivationRestoresQuorumOnceADiskHasCaughtUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := loneDiskOnN3(t)
		defer c.Close()
		setActive(c, "activate", "n1")
		cutPowerOfN3(c)
		setActive(c, "activate", "n2")
		c.ExpectReads("new", "n1", "n2")
		c.WriteData("n1", "newer")
	})
}
