package lifecycle_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// withEachLayout runs a test on four nodes. n1, n2 and possibly n3 have disks with the data "old".
func withEachLayout(t *testing.T, test func(*testing.T, *clustertest.Cluster)) {
	t.Helper()
	for _, layout := range []string{"two disks", "two disks and a tiebreaker", "three disks"} {
		t.Run(layout, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.WithDRBD(t, 4)
				defer c.Close()
				props, nodes := map[string]string{}, []string{"n1", "n2"}
				switch layout {
				case "two disks":
					props["DrbdOptions/auto-add-quorum-tiebreaker"] = "false"
				case "three disks":
					nodes = append(nodes, "n3")
				}
				c.DefineResource("data", props)
				for _, node := range nodes {
					c.Must("POST", dataPath+"/resources/"+node+"/make-available", map[string]any{"diskful": true})
				}
				time.Sleep(time.Minute) // simulated time
				c.WriteData("n1", "old")
				test(t, c)
			})
		})
	}
}

// leaveN1Alone writes "new" once n2 is gone, and deactivates the third disk.
func leaveN1Alone(c *clustertest.Cluster) {
	c.WriteData("n1", "new")
	if r, exists := c.World().Resources.Get("data", "n3"); exists && r.Diskless == model.Diskful {
		setActive(c, "deactivate", "n3")
	}
}

func powerOff(c *clustertest.Cluster, node string) {
	c.PowerOff(node)
	time.Sleep(time.Minute) // simulated time
}

func powerOn(c *clustertest.Cluster, node string) {
	c.PowerOn(node)
	time.Sleep(time.Minute) // simulated time
}

// expectN2AwaitsN1 checks that no node can use the old data, also after a replacement would have been due.
func expectN2AwaitsN1(t *testing.T, c *clustertest.Cluster, advice string) {
	t.Helper()
	time.Sleep(25 * time.Minute) // simulated time; twice that does not evict a node
	expectNoWrites(t, c, "n2", "n3", "n4")
	alert, _ := c.AlertAbout("I/O is suspended until the disk on n1")
	if !strings.Contains(alert.Correction, advice) {
		t.Errorf("the alert is %+v, want the advice %q", alert, advice)
	}
}

func TestStaleDiskAwaitsAnEvictedPeer(t *testing.T) {
	for name, leave := range map[string][2]func(*clustertest.Cluster){
		"deactivated": {
			func(c *clustertest.Cluster) { setActive(c, "deactivate", "n2") },
			func(c *clustertest.Cluster) { setActive(c, "activate", "n2") }},
		"offline": {
			func(c *clustertest.Cluster) { powerOff(c, "n2") },
			func(c *clustertest.Cluster) { powerOn(c, "n2") }},
	} {
		t.Run(name, func(t *testing.T) {
			withEachLayout(t, func(t *testing.T, c *clustertest.Cluster) {
				leave[0](c)
				leaveN1Alone(c)
				powerOff(c, "n1")
				leave[1](c)
				c.Must("PUT", "/v1/nodes/n1/evict", nil)
				expectN2AwaitsN1(t, c, "node restore n1")
				powerOn(c, "n1")
				c.Must("PUT", "/v1/nodes/n1/restore", nil)
				time.Sleep(time.Minute) // simulated time
				c.ExpectReads("new", "n1", "n2")
				c.WriteData("n2", "newer")
			})
		})
	}
}

func TestStaleDiskAwaitsAPeerThatIsDeactivatedWhileOffline(t *testing.T) {
	withEachLayout(t, func(t *testing.T, c *clustertest.Cluster) {
		setActive(c, "deactivate", "n2")
		leaveN1Alone(c)
		powerOff(c, "n1")
		setActive(c, "activate", "n2")
		expectN2AwaitsN1(t, c, "Start node 'n1'")
		setActive(c, "deactivate", "n1")
		expectN2AwaitsN1(t, c, "Start node 'n1'")
		powerOn(c, "n1")
		setActive(c, "activate", "n1")
		c.ExpectReads("new", "n1", "n2")
	})
}

func TestOfflineDiskIsNotTakenForTheLastActiveOne(t *testing.T) {
	withEachLayout(t, func(t *testing.T, c *clustertest.Cluster) {
		powerOff(c, "n2")
		leaveN1Alone(c)
		setActive(c, "deactivate", "n1")
		powerOn(c, "n2")
		expectN2AwaitsN1(t, c, "resource activate n1 data")
		c.ExpectActionableError("DELETE", dataPath+"/resources/n1", nil, "last good replica")
		setActive(c, "activate", "n1")
		c.ExpectReads("new", "n1", "n2")
		c.WriteData("n2", "newer")
	})
}

func TestNewReplicaDoesNotUseAWaitingDisk(t *testing.T) {
	for name, isDiskful := range map[string]bool{"diskless": false, "diskful": true} {
		t.Run(name, func(t *testing.T) {
			withEachLayout(t, func(t *testing.T, c *clustertest.Cluster) {
				setActive(c, "deactivate", "n2")
				leaveN1Alone(c)
				setActive(c, "deactivate", "n1")
				setActive(c, "activate", "n2")
				c.ExpectActionableError("POST", dataPath+"/resources/n4/make-available", nil, "resource activate n1")
				if isDiskful {
					c.Call("PUT", dataPath+"/resources/n4/toggle-disk/diskful", nil)
				}
				expectN2AwaitsN1(t, c, "resource activate n1 data")
				setActive(c, "activate", "n1")
				c.ExpectReads("new", "n1", "n2", "n4")
				c.WriteData("n4", "newer")
			})
		})
	}
}

func TestNextNewestDiskSucceedsALostOne(t *testing.T) {
	for _, isOldestActive := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.WithDRBD(t, 3)
			defer c.Close()
			c.Spawn("three", "data")
			c.WriteData("n1", "oldest")
			setActive(c, "deactivate", "n1")
			c.WriteData("n3", "older")
			setActive(c, "deactivate", "n2")
			c.WriteData("n3", "lost")
			cutPowerOfN3(c)
			if isOldestActive {
				setActive(c, "activate", "n1")
			}
			c.Must("DELETE", "/v1/nodes/n3/lost", nil)
			setActive(c, "activate", "n1")
			expectNoWrites(t, c, "n1")
			setActive(c, "activate", "n2")
			c.ExpectReads("older", "n1", "n2")
		})
	}
}

func TestDeactivationDoesNotStopAnApplication(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 4)
		defer c.Close()
		placeOnFirstNodes(c, "three")
		c.HoldOpen("n1")
		powerOff(c, "n2")
		c.ExpectActionableError("POST", dataPath+"/resources/n3/deactivate", nil, "could lose quorum")
		c.WriteData("n1", "first")
		powerOn(c, "n2")
		setActive(c, "deactivate", "n3", "n2")
		c.WriteData("n1", "second")
	})
}

// Either disk may be ahead, whichever is given up first.
func TestOfflineDisksAwaitEachOther(t *testing.T) {
	for _, order := range [][]string{{"n1", "n2"}, {"n2", "n1"}} {
		t.Run(order[0]+" first", func(t *testing.T) {
			withEachLayout(t, func(t *testing.T, c *clustertest.Cluster) {
				powerOff(c, "n2")
				leaveN1Alone(c)
				powerOff(c, "n1")
				for _, node := range order {
					c.Must("PUT", "/v1/nodes/"+node+"/evict", nil)
				}
				powerOn(c, "n2")
				c.Call("PUT", "/v1/nodes/n2/restore", nil)
				time.Sleep(30 * time.Minute) // simulated time
				expectNoWrites(t, c, "n2", "n3", "n4")
				powerOn(c, "n1")
				c.ExpectActionableError("DELETE", dataPath+"/resources/n1", nil, "last good replica")
				expectNoWrites(t, c, "n2", "n3", "n4")
				c.Must("PUT", "/v1/nodes/n1/restore", nil)
				time.Sleep(time.Minute) // simulated time
				c.ExpectReads("new", "n1", "n2")
				c.WriteData("n2", "newer")
				c.Must("DELETE", dataPath+"/resources/n1", nil)
			})
		})
	}
}

func TestDiskThatFailedLastIsNotDeleted(t *testing.T) {
	withEachLayout(t, func(t *testing.T, c *clustertest.Cluster) {
		powerOff(c, "n2")
		leaveN1Alone(c)
		powerOff(c, "n1")
		setActive(c, "deactivate", "n2")
		powerOn(c, "n1")
		c.ExpectActionableError("DELETE", dataPath+"/resources/n1", nil, "last good replica")
		c.Must("DELETE", "/v1/nodes/n2/lost", nil)
		time.Sleep(time.Minute) // simulated time
		c.ExpectReads("new", "n1")
		c.WriteData("n1", "newer")
	})
}

func TestLostNodeNoLongerDelaysTheLoneDisk(t *testing.T) {
	withEachLayout(t, func(t *testing.T, c *clustertest.Cluster) {
		powerOff(c, "n2")
		leaveN1Alone(c)
		setActive(c, "deactivate", "n1")
		c.Must("PUT", "/v1/nodes/n2/evict", nil)
		setActive(c, "activate", "n1")
		c.Must("DELETE", "/v1/nodes/n2/lost", nil)
		time.Sleep(time.Minute) // simulated time
		c.ExpectReads("new", "n1")
	})
}
