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

func expectNoWrites(t *testing.T, c *clustertest.Cluster, nodes ...string) {
	t.Helper()
	for _, node := range nodes {
		if c.Node(node).Machine.WriteContent(clustertest.DRBDDevice, simhost.KeyUserData, "x") == nil {
			t.Errorf("%s could write on top of the old data", node)
		}
	}
}

func TestStaleMajorityAwaitsTheUnreachableLoneDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := loneDiskOnN3(t)
		defer c.Close()
		c.Network.Isolate("n3")
		setActive(c, "activate", "n1")
		c.ExpectActionableError("POST", dataPath+"/resources/n2/activate", nil, "'n1' as UpToDate")
		time.Sleep(time.Minute) // simulated time
		expectNoWrites(t, c, "n1", "n2")
		c.Network.HealAll()
		setActive(c, "activate", "n2")
		c.ExpectReads("new", "n1", "n2", "n3")
	})
}

func TestOfflineStaleDiskMakesWayForAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := loneDiskOnN3(t)
		defer c.Close()
		c.Network.Isolate("n1")
		setActive(c, "activate", "n1")
		c.PowerOff("n1")
		c.ExpectActionableError("POST", dataPath+"/resources/n2/activate", nil, "resource deactivate n1 data")
		setActive(c, "deactivate", "n1")
		setActive(c, "activate", "n2")
		c.ExpectReads("new", "n2", "n3")
	})
}

func TestRestoredNodeGivesStaleDisksNoMajority(t *testing.T) {
	for name, isEvictedFirst := range map[string]bool{"eviction first": true, "deactivation first": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.WithDRBD(t, 3)
				defer c.Close()
				c.Spawn("three", "data")
				c.WriteData("n1", "old")
				if !isEvictedFirst {
					setActive(c, "deactivate", "n2")
				}
				c.PowerOff("n1")
				time.Sleep(time.Minute) // simulated time
				c.Must("PUT", "/v1/nodes/n1/evict", nil)
				setActive(c, "deactivate", "n2")
				c.WriteData("n3", "new")
				cutPowerOfN3(c)
				setActive(c, "activate", "n2")
				c.PowerOn("n1")
				clustertest.ExpectWarning(t, c.Must("PUT", "/v1/nodes/n1/restore", nil), "remains inactive")
				time.Sleep(time.Minute) // simulated time
				expectNoWrites(t, c, "n1", "n2")
				c.Reboot("n3")
				time.Sleep(time.Minute) // simulated time
				c.ExpectReads("new", "n1", "n2", "n3")
			})
		})
	}
}

func TestLoneDiskIsNotDeleted(t *testing.T) {
	for name, change := range map[string]func(*clustertest.Cluster){
		"active":   func(*clustertest.Cluster) {},
		"inactive": func(c *clustertest.Cluster) { setActive(c, "deactivate", "n3") },
		"replaced by a stale disk": func(c *clustertest.Cluster) {
			setActive(c, "deactivate", "n3")
			setActive(c, "activate", "n1")
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := loneDiskOnN3(t)
				defer c.Close()
				change(c)
				c.ExpectActionableError("DELETE", dataPath+"/resources/n3", nil, "shows both as UpToDate")
				setActive(c, "activate", "n3", "n1", "n2")
				c.Must("DELETE", dataPath+"/resources/n3", nil)
				c.ExpectReads("new", "n1", "n2")
			})
		})
	}
}

func TestLostLoneDiskReleasesTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := loneDiskOnN3(t)
		defer c.Close()
		cutPowerOfN3(c)
		setActive(c, "activate", "n1")
		c.Must("DELETE", "/v1/nodes/n3/lost", nil)
		setActive(c, "activate", "n2")
		c.ExpectReads("old", "n1", "n2")
		c.WriteData("n2", "newer")
	})
}

func TestLoneDiskIsDeletedLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := loneDiskOnN3(t)
		defer c.Close()
		for _, node := range []string{"n1", "n2", "n3"} {
			c.Must("DELETE", dataPath+"/resources/"+node, nil)
		}
	})
}

func TestOrderOfActivationSurvives(t *testing.T) {
	for name, interrupt := range map[string]func(*clustertest.Cluster){
		"the trash": func(c *clustertest.Cluster) {
			c.Must("DELETE", dataPath, nil)
			c.Must("POST", "/v1/trash/data/restore", nil)
		},
		"the loss of the database": func(c *clustertest.Cluster) {
			c.LoseDatabase()
			for _, node := range []string{"n1", "n2", "n3"} {
				c.Node(node).Leave()
				c.CreateNode(node)
			}
			c.Must("POST", "/v1/controller/recovery", nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := loneDiskOnN3(t)
				defer c.Close()
				setActive(c, "deactivate", "n3")
				interrupt(c)
				setActive(c, "activate", "n1")
				c.ExpectActionableError("POST", dataPath+"/resources/n2/activate", nil, "resource activate n3 data")
				setActive(c, "activate", "n3", "n2")
				c.ExpectData("data", "new", "n1", "n2", "n3")
			})
		})
	}
}

func TestDisksAreActivatedWithoutAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := loneDiskOnN3(t)
		defer c.Close()
		c.Network.HoldResync(true)
		c.Must("POST", dataPath+"/resources/n1/activate", nil)
		time.AfterFunc(3*time.Second, func() {
			c.Network.HoldResync(false)
			c.Network.FinishResync()
		})
		setActive(c, "activate", "n2")
		c.ExpectReads("new", "n1", "n2", "n3")
	})
}

func TestSyncTargetIsNoSubstituteForTheLoneDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		placeOnFirstNodes(c, "two")
		c.WriteData("n1", "old")
		c.Network.HoldResync(true)
		c.Must("PUT", dataPath+"/resources/n3/toggle-disk/diskful", nil)
		setActive(c, "deactivate", "n1")
		c.WriteData("n2", "new")
		setActive(c, "deactivate", "n2")
		c.Network.HoldResync(false)
		c.ExpectActionableError("POST", dataPath+"/resources/n1/activate", nil, "resource activate n2 data")
		setActive(c, "activate", "n2")
		c.Network.FinishResync()
		setActive(c, "activate", "n1")
		c.ExpectReads("new", "n1", "n2", "n3")
	})
}

func TestLoneDiskIsNotDeletedWithItsNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := loneDiskOnN3(t)
		defer c.Close()
		setActive(c, "deactivate", "n3")
		setActive(c, "activate", "n1")
		c.ExpectActionableError("DELETE", "/v1/nodes/n3", nil, "last UpToDate replica")
		setActive(c, "activate", "n3")
		c.ExpectReads("new", "n1", "n3")
	})
}

func TestRestoreOfANodeKeepsItsLoneDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := loneDiskOnN3(t)
		defer c.Close()
		cutPowerOfN3(c)
		c.Must("PUT", "/v1/nodes/n3/evict", nil)
		setActive(c, "activate", "n1")
		c.Reboot("n3")
		c.ExpectActionableError("PUT", "/v1/nodes/n3/restore", map[string]any{"delete_resources": true}, "last good")
		c.Must("PUT", "/v1/nodes/n3/restore", nil)
		time.Sleep(time.Minute) // simulated time
		c.ExpectReads("new", "n1")
	})
}
