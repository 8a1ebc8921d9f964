package lifecycle_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// A missing report does not mean that a node has regained quorum.
func TestEmptyDiskKeepsWaitingWithoutReports(t *testing.T) {
	for name, interrupt := range map[string]func(*clustertest.Cluster){
		"controller restart": func(c *clustertest.Cluster) {
			c.StopController()
			c.StartController()
		},
		"satellite restart": func(c *clustertest.Cluster) {
			c.Node("n2").Stop()
			time.Sleep(time.Minute) // simulated time
			c.Node("n2").Start(c.Logger())
		},
		"power failure": func(c *clustertest.Cluster) {
			powerOff(c, "n2")
			powerOn(c, "n2")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withEachLayout(t, func(t *testing.T, c *clustertest.Cluster) {
				powerOff(c, "n2")
				leaveN1Alone(c)
				setActive(c, "deactivate", "n1")
				powerOn(c, "n2")
				c.Call("POST", dataPath+"/resources/n4/make-available", map[string]any{"diskful": true})
				interrupt(c)
				expectN2AwaitsN1(t, c, "resource activate n1 data")
				setActive(c, "activate", "n1")
				time.Sleep(time.Minute) // simulated time
				c.ExpectReads("new", "n1", "n2", "n4")
			})
		})
	}
}

func TestFailedDiskIsNotTakenForTheLastActiveOne(t *testing.T) {
	withEachLayout(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Node("n2").DRBD.FailDisk("data", 0)
		time.Sleep(time.Minute) // simulated time
		leaveN1Alone(c)
		setActive(c, "deactivate", "n1")
		c.Must("PUT", dataPath+"/resources/n2", v1.ResourceModify{DeleteProps: []string{"DrbdOptions/SkipDisk"}})
		expectN2AwaitsN1(t, c, "resource activate n1 data")
		setActive(c, "activate", "n1")
		c.ExpectReads("new", "n1", "n2")
	})
}

// failDiskThatAwaitsN1 activates the lone disk on n1 after the older disk on n2 has failed while waiting for it.
func failDiskThatAwaitsN1(c *clustertest.Cluster) {
	setActive(c, "deactivate", "n2")
	leaveN1Alone(c)
	setActive(c, "deactivate", "n1")
	setActive(c, "activate", "n2")
	c.Node("n2").DRBD.FailDisk("data", 0)
	time.Sleep(time.Minute) // simulated time
	setActive(c, "activate", "n1")
}

// Without a tiebreaker, quorum is on only for the sake of the older disk. With one, the vote of the failed disk is
// withheld as from any returning disk, and the alert must say so.
func TestLoneDiskOutlivesAFailedOne(t *testing.T) {
	withEachLayout(t, func(t *testing.T, c *clustertest.Cluster) {
		failDiskThatAwaitsN1(c)
		alert, _ := c.AlertAbout("Replication links are down")
		if !strings.Contains(alert.Cause, "failed disk on n2") || !strings.Contains(alert.Correction, "Delete that") {
			t.Errorf("the alert is %+v", alert)
		}
		hasTiebreaker := len(replica.Replicas(c.World(), "data")) > 2
		if hasTiebreaker {
			c.Must("DELETE", dataPath+"/resources/n2", nil)
			time.Sleep(time.Minute) // simulated time
		}
		c.ExpectReads("new", "n1")
		c.WriteData("n1", "newer")
	})
}

func TestNetworkFaultIsNotBlamedOnAFailedDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Spawn("three", "data")
		c.Network.Isolate("n3")
		c.Node("n2").DRBD.FailDisk("data", 0)
		time.Sleep(2 * time.Minute) // simulated time
		if alert, _ := c.AlertAbout("Replication links are down"); !strings.Contains(alert.Correction, "firewalls") {
			t.Errorf("the alert is %+v", alert)
		}
	})
}

func TestAdviceForTwoAwaitedDisksWorks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Spawn("three", "data")
		powerOff(c, "n1")
		c.WriteData("n2", "new")
		powerOff(c, "n2")
		setActive(c, "deactivate", "n1", "n3", "n2")
		powerOn(c, "n1")
		powerOn(c, "n2")
		setActive(c, "activate", "n1")
		alert, _ := c.AlertAbout("I/O is suspended until")
		if !strings.Contains(alert.Correction, "resource deactivate n1 data") {
			t.Errorf("the alert is %+v", alert)
		}
		setActive(c, "deactivate", "n1")
		setActive(c, "activate", "n2", "n3", "n1")
		c.ExpectReads("new", "n1", "n2", "n3")
	})
}

func TestResourceThatAwaitsADiskIsNotHealthy(t *testing.T) {
	withEachLayout(t, func(t *testing.T, c *clustertest.Cluster) {
		setActive(c, "deactivate", "n2")
		leaveN1Alone(c)
		setActive(c, "deactivate", "n1")
		setActive(c, "activate", "n2")
		if counts := cluster.Get[v1.ClusterStatus](c, "/v1/status").Resources; counts.Healthy > 0 {
			t.Errorf("the resource counts as healthy: %+v", counts)
		}
	})
}

func TestStaleDiskAwaitsOneOfTwoOfflinePeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Spawn("three", "data")
		powerOff(c, "n3")
		c.WriteData("n1", "new")
		c.PowerOff("n1", "n2")
		c.StopController() // it forgets that the nodes were disconnected
		c.StartController()
		powerOn(c, "n3")
		c.Must("PUT", "/v1/nodes/n1/evict", nil)
		time.Sleep(time.Minute) // simulated time
		expectNoWrites(t, c, "n3")
		powerOn(c, "n2")
		c.ExpectReads("new", "n2", "n3")
		c.WriteData("n3", "newer")
	})
}

// The report of a replica that is still down does not mention a missing quorum either.
func TestEmptyDiskKeepsWaitingForAReactivatedDisk(t *testing.T) {
	withEachLayout(t, func(t *testing.T, c *clustertest.Cluster) {
		powerOff(c, "n2")
		leaveN1Alone(c)
		powerOff(c, "n1")
		powerOn(c, "n2")
		setActive(c, "deactivate", "n1")
		c.Call("POST", dataPath+"/resources/n4/make-available", map[string]any{"diskful": true})
		setActive(c, "deactivate", "n2")
		setActive(c, "activate", "n2")
		expectNoWrites(t, c, "n2", "n3", "n4")
		c.PowerOff("n2", "n3")
		c.StopController()
		c.StartController()
		c.PowerOn("n3", "n2")
		expectN2AwaitsN1(t, c, "Start node 'n1'")
		powerOn(c, "n1")
		setActive(c, "activate", "n1")
		time.Sleep(time.Minute) // simulated time
		c.ExpectReads("new", "n1", "n2", "n4")
	})
}
