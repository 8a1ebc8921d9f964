package deletion_test

// An offline node does not learn that it has been evicted, or that its disk is to be deactivated or removed.

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

const volumeOfData = definitionOfData + "/volume-definitions/0"

// forEachUnseenWrite runs a test after n1 has written "late", which n2 is missing, without its satellite.
func forEachUnseenWrite(t *testing.T, test func(t *testing.T, c *clustertest.Cluster, comeBack func())) {
	for name, offline := range map[string][]string{"no quorum": {"n1"}, "offline majority": {"n1", "n3"}} {
		t.Run(name, func(t *testing.T) {
			withData(t, 3, []string{"n1", "n2"}, func(t *testing.T, c *clustertest.Cluster) {
				if len(offline) == 1 {
					setTiebreaker(c, "false")
				}
				for _, node := range offline {
					c.Node(node).Stop()
				}
				c.Network.Partition(offline...)
				settle()
				c.WriteData("n1", "late")
				test(t, c, func() {
					for _, node := range offline {
						bringBack(c, node)
					}
				})
			})
		})
	}
}

func TestInactiveDiskKeepsTheWritesOfItsOfflineNode(t *testing.T) {
	for name, tc := range map[string]struct{ method, leave, rejoin, advice string }{
		"evicted":     {"PUT", "/v1/nodes/n1/evict", "/v1/nodes/n1/restore", "node restore n1"},
		"deactivated": {"POST", replicasOfData + "/n1/deactivate", replicasOfData + "/n1/activate", "node lost n1"},
	} {
		t.Run(name, func(t *testing.T) {
			forEachUnseenWrite(t, func(t *testing.T, c *clustertest.Cluster, comeBack func()) {
				c.Call(tc.method, tc.leave+"?wait=1s", nil)
				settle()
				restartController(c)
				c.ExpectRejected("DELETE", volumeOfData, nil, "'n1'", tc.advice)
				c.ExpectRejected("DELETE", replicasOfData+"/n1", nil, "'n1'")
				comeBack()
				c.ExpectRejected("DELETE", replicasOfData+"/n1", nil, "'n1'")
				alert := map[string]string{"evicted": "n1 was evicted", "deactivated": "may have the latest data"}[name]
				if _, body := c.Call("GET", "/v1/status", nil); !strings.Contains(string(body), alert) {
					t.Errorf("the alert is missing in %s", body)
				}
				if name == "evicted" {
					c.ExpectRejected("PUT", tc.rejoin, map[string]bool{"delete_resources": true}, "node 'n1' may")
				}
				c.Must(tc.method, tc.rejoin, struct{}{})
				settle()
				c.ExpectReads("late", "n1", "n2")
				c.Must("DELETE", replicasOfData+"/n1", nil)
				c.Must("DELETE", volumeOfData, nil)
			})
		})
	}
}

func TestEvictedTiebreakerStillVotesForItsOfflinePeer(t *testing.T) {
	withData(t, 3, []string{"n1", "n2"}, func(t *testing.T, c *clustertest.Cluster) {
		c.Node("n1").Stop()
		c.Node("n3").Stop()
		c.Network.Isolate("n2")
		settle()
		c.Call("PUT", "/v1/nodes/n3/evict?wait=1s", nil)
		settle()
		c.WriteData("n1", "late")
		c.ExpectRejected("DELETE", volumeOfData, nil, "'n1'")
		c.Call("DELETE", replicasOfData+"/n1?wait=1s", nil)
		settle()
		bringBack(c, "n1")
		settle()
		c.ExpectReads("late", "n2")
	})
}

func TestDiskThatIsToBeRemovedPassesOnTheWritesOfItsOfflineNode(t *testing.T) {
	forEachUnseenWrite(t, func(t *testing.T, c *clustertest.Cluster, comeBack func()) {
		before, _ := c.World().Definitions.Get("data")
		c.Call("PUT", replicasOfData+"/n1/toggle-disk/diskless?wait=1s", nil)
		settle()
		c.Call("DELETE", replicasOfData+"/n1?wait=1s", nil)
		settle()
		if d, _ := c.World().Definitions.Get("data"); d.Props[model.KeyQuorum] != before.Props[model.KeyQuorum] {
			t.Errorf("quorum has become %q during the partition", d.Props[model.KeyQuorum])
		}
		comeBack()
		c.ExpectReads("late", "n2")
		if r, ok := c.World().Resources.Get("data", "n1"); ok && r.Diskless == model.Diskful {
			t.Error("the disk remains")
		}
	})
}

func TestWritesAreKeptIfARequestPrecedesTheDetectionOfTheFailure(t *testing.T) {
	for method, path := range map[string]string{"PUT": "/n1/toggle-disk/diskless", "POST": "/n1/deactivate"} {
		t.Run(method, func(t *testing.T) {
			withTwoDisks(t, func(t *testing.T, c *clustertest.Cluster) {
				cutOff(c, "n1")
				c.Call(method, replicasOfData+path+"?wait=1s", nil)
				settle()
				c.WriteData("n1", "late")
				c.ExpectRejected("DELETE", volumeOfData, nil, "'n1'")
				c.Call("DELETE", replicasOfData+"/n1?wait=1s", nil)
				settle()
				bringBack(c, "n1")
				if method == "POST" {
					c.Must("POST", replicasOfData+"/n1/activate", nil)
				}
				settle()
				c.ExpectReads("late", "n2")
			})
		})
	}
}

func TestEvictionWithoutQuorumRebuildsAndLostNodeGivesUpItsWrites(t *testing.T) {
	withTwoDisks(t, func(t *testing.T, c *clustertest.Cluster) {
		c.WriteData("n2", "kept")
		c.PowerOff("n1")
		time.Sleep(90 * time.Minute) // simulated time
		if states := c.DiskStates("data"); states["n3"] != "UpToDate" {
			t.Errorf("the disk has not been replaced: %v", states)
		}
		c.ExpectReads("kept", "n2", "n3")
		c.ExpectRejected("DELETE", volumeOfData, nil, "node lost n1")
		c.Must("DELETE", "/v1/nodes/n1/lost", nil)
		c.Must("DELETE", volumeOfData, nil)
	})
}

func TestEvictedNodeWithoutAMajorityIsNoObstacle(t *testing.T) {
	for _, disks := range [][]string{{"n1", "n2"}, {"n1", "n2", "n3"}} {
		for _, path := range []string{volumeOfData, replicasOfData + "/n1"} {
			withData(t, 4, disks, func(t *testing.T, c *clustertest.Cluster) {
				c.PowerOff("n1")
				settle()
				restartController(c)
				c.Call("PUT", "/v1/nodes/n1/evict?wait=1m", nil)
				restartController(c)
				if status, body := c.Call("DELETE", path+"?wait=1m", nil); status >= 400 {
					t.Errorf("disks on %v, DELETE %s: %s", disks, path, body)
				}
			})
		}
	}
}

func TestDeletingADeadTiebreakerKeepsItsReplacement(t *testing.T) {
	withData(t, 4, []string{"n1", "n2"}, func(t *testing.T, c *clustertest.Cluster) {
		c.PowerOff("n3")
		c.Must("PUT", "/v1/nodes/n3/evict?wait=1m", nil)
		settle()
		c.Call("DELETE", replicasOfData+"/n3?wait=1m", nil)
		settle()
		if r, ok := c.World().Resources.Get("data", "n4"); !ok || r.Diskless != model.Tiebreaker || r.Deleting != nil {
			t.Errorf("the replica on n4 is %+v", r)
		}
	})
}

// withBlindNode runs a test on plain disks on n1 and n2, where the pool cannot be scanned.
func withBlindNode(t *testing.T, test func(*testing.T, *race)) {
	for tool, kind := range map[string]v1.ProviderKind{"lvs": v1.ProviderKindLvmThin, "zfs": v1.ProviderKindZfsThin} {
		t.Run(tool, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newRaceIn(t, kind, []v1.LayerType{v1.LayerTypeStorage}, "n1", "n2")
				defer c.Close()
				c.fill("n1", "n2")
				c.Node("n2").Machine.SetFaults(clustertest.FailCommands(tool))
				test(t, c)
			})
		})
	}
}

func TestPlainDisksAreKeptWhileANodeCannotScan(t *testing.T) {
	for _, path := range []string{aa, aa + "/volume-definitions/0"} {
		withBlindNode(t, func(t *testing.T, c *race) {
			device := c.devices("n2")[0]
			c.Call("DELETE", path+"?wait=10s", nil)
			c.write("n2", device, "late")
			settle()
			c.Node("n2").Machine.SetFaults(clustertest.FailCommands())
			time.Sleep(10 * time.Minute) // simulated time
			c.release("n2", device)
			c.expect("n1", "early", "early")
			c.expect("n2", "late", "early")
		})
	}
}

func TestPlainDisksCanBeDeletedBesideADeadPool(t *testing.T) {
	withBlindNode(t, func(t *testing.T, c *race) {
		c.ExpectRejected("DELETE", aa+"/volume-definitions/0?wait=5m", nil, "'n2'", "resource delete n2 aa")
		c.Call("DELETE", aa+"/resources/n2?wait=1s", nil)
		c.Call("DELETE", aa+"/volume-definitions/0?wait=1s", nil)
		settle()
		if st, _ := c.World().ResourceStatus.Get("aa", "n1"); !st.Volumes[0].Deleted {
			t.Errorf("n1 has kept the volume: %+v", st)
		}
		if _, body := c.Call("DELETE", aa+"?wait=1m", nil); !strings.Contains(string(body), "stop the satellite") {
			t.Errorf("the correction is missing in %s", body)
		}
		c.Node("n2").Stop()
		settle()
		if _, remains := c.World().Resources.Get("aa", "n1"); remains {
			t.Error("the replica on n1 remains")
		}
	})
}

func TestCanceledDeletionNamesTheDisksThatAreLeft(t *testing.T) {
	withBlindNode(t, func(t *testing.T, c *race) {
		device := c.devices("n2")[0]
		c.Call("DELETE", aa+"?wait=1s", nil)
		c.write("n2", device, "late")
		c.Node("n2").Stop()
		settle()
		c.Node("n2").Machine.SetFaults(clustertest.FailCommands())
		c.PowerOn("n2")
		settle()
		if _, body := c.Call("GET", "/v1/operations", nil); !strings.Contains(string(body), "disks on node 'n2';") {
			t.Errorf("the remaining disk is missing in %s", body)
		}
	})
}
