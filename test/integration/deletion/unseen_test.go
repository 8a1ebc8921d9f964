package deletion_test

// DRBD keeps running without its satellite, so an offline node can accept writes that the controller never sees.

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const (
	definitionOfData = "/v1/resource-definitions/data"
	tiebreakerOption = "DrbdOptions/auto-add-quorum-tiebreaker"
)

// withTwoDisks is withData for disks on n1 and n2 without quorum, beside an unused n3.
func withTwoDisks(t *testing.T, test func(*testing.T, *clustertest.Cluster)) {
	withData(t, 3, []string{"n1", "n2"}, func(t *testing.T, c *clustertest.Cluster) {
		setTiebreaker(c, "false")
		test(t, c)
	})
}

func setTiebreaker(c *clustertest.Cluster, value string) {
	c.Call("PUT", definitionOfData+"?wait=1s",
		v1.ResourceDefinitionModify{OverrideProps: map[string]string{tiebreakerOption: value}})
	settle()
}

func cutOff(c *clustertest.Cluster, node string) {
	c.Node(node).Stop()
	c.Network.Isolate(node)
}

func bringBack(c *clustertest.Cluster, node string) {
	c.Network.HealAll()
	c.Node(node).Start(c.Logger())
	settle()
}

func restartController(c *clustertest.Cluster) {
	c.StopController()
	c.StartController()
	settle()
}

func TestDestructionIsRefusedWhileAnOfflineNodeCanWrite(t *testing.T) {
	requests := map[string][2]string{
		"volume":   {"DELETE", aa + "/volume-definitions/0"},
		"rollback": {"POST", aa + "/snapshot-rollback/s1"},
	}
	for name, request := range requests {
		for situation, tc := range map[string]struct {
			tiebreaker string
			offline    []string
			isCutOff   bool
		}{
			"no quorum":          {"false", []string{"n1"}, false},
			"no quorum, cut off": {"false", []string{"n1"}, true},
			"offline majority":   {"true", []string{"n1", "n3"}, false},
			"cut off majority":   {"true", []string{"n1", "n3"}, true},
		} {
			t.Run(name+", "+situation, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := clustertest.NewSnapshotFixture(t, nil)
					defer c.Close()
					c.Must("PUT", aa, v1.ResourceDefinitionModify{
						OverrideProps: map[string]string{tiebreakerOption: tc.tiebreaker}})
					c.Must("POST", aa+"/snapshots", v1.Snapshot{Name: "s1"})
					for _, node := range tc.offline {
						c.Node(node).Stop()
					}
					if tc.isCutOff {
						c.Network.Cut("n1", "n2")
					}
					settle()
					c.ExpectRejected(request[0], request[1]+"?wait=1m", nil, "'n1'", "offline")
					settle()
					c.WriteData("n1", "late")
					for _, node := range tc.offline {
						bringBack(c, node)
					}
					c.ExpectReads("late", "n1", "n2")
					c.Must(request[0], request[1], nil)
				})
			})
		}
	}
}

func TestDestructionFailsIfANodeThatCanWriteMissesTheStop(t *testing.T) {
	for _, request := range [][2]string{{"DELETE", "/volume-definitions/0"}, {"POST", "/snapshot-rollback/s1"}} {
		synctest.Test(t, func(t *testing.T) {
			c := newRaceIn(t, v1.ProviderKindLvmThin, nil, "n1", "n2")
			defer c.Close()
			c.fill("n1")
			c.Must("POST", aa+"/snapshots", v1.Snapshot{Name: "s1"})
			n1, device := c.Node("n1"), c.devices("n1")[0]
			stop := sync.OnceFunc(func() { time.AfterFunc(time.Second, n1.Stop) })
			c.hook.Store(new(func(set wire.Set) {
				if slices.ContainsFunc(set.Resources, func(r wire.Resource) bool {
					return len(r.Volumes) > 0 && r.Volumes[0].Stop
				}) {
					c.deaf.Store(n1)
					stop()
				}
			}))
			c.ExpectRejected(request[0], aa+request[1], nil, "'n1'", "offline")
			c.hook.Store(nil)
			c.deaf.Store(nil)
			settle()
			c.write("n1", device, "late")
			c.release("n1", device)
			bringBack(c.Cluster, "n1")
			c.expect("n2", "late", "early")
		})
	}
}

func TestVolumeIsNotDeletedBesideAHangingDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newRace(t, nil, "n1", "n2")
		defer c.Close()
		c.fill("n1")
		device := c.devices("n1")[0]
		c.deaf.Store(c.Node("n1"))
		c.Call("DELETE", aa+"/volume-definitions/0?wait=1s", nil)
		settle()
		c.write("n1", device, "late")
		c.release("n1", device)
		c.expect("n2", "late", "early")
	})
}

func TestVolumeIsDeletedWithoutANodeThatHasNoQuorum(t *testing.T) {
	withData(t, 3, []string{"n1", "n2"}, func(t *testing.T, c *clustertest.Cluster) {
		cutOff(c, "n1")
		settle()
		c.Must("DELETE", definitionOfData+"/volume-definitions/0", nil)
		if c.Node("n1").Machine.WriteContent(clustertest.DRBDDevice, simhost.KeyUserData, "late") == nil {
			t.Error("n1 can write")
		}
		bringBack(c, "n1")
		if d, _ := c.World().Definitions.Get("data"); len(d.Volumes) > 0 {
			t.Error("the volume remains")
		}
	})
}

func TestDeletedDiskPassesOnTheWritesOfItsOfflineNode(t *testing.T) {
	for name, prepare := range map[string]func(*clustertest.Cluster){
		"idle":             func(c *clustertest.Cluster) { cutOff(c, "n1"); settle() },
		"not yet detected": func(c *clustertest.Cluster) { cutOff(c, "n1") },
		"in use before a controller restart": func(c *clustertest.Cluster) {
			c.HoldOpen("n1")
			cutOff(c, "n1")
			settle()
			restartController(c)
			_ = c.Node("n1").Machine.Release(clustertest.DRBDDevice)
		},
		"with the tiebreaker": func(c *clustertest.Cluster) {
			setTiebreaker(c, "true")
			c.Node("n1").Stop()
			c.Node("n3").Stop()
			c.Network.Isolate("n2")
			settle()
		},
		"missed the third vote": func(c *clustertest.Cluster) {
			cutOff(c, "n1")
			setTiebreaker(c, "true")
			restartController(c)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withTwoDisks(t, func(t *testing.T, c *clustertest.Cluster) {
				prepare(c)
				c.Call("DELETE", replicasOfData+"/n1?wait=1s", nil)
				settle()
				restartController(c)
				c.WriteData("n1", "late")
				bringBack(c, "n1")
				c.ExpectReads("late", "n2")
				if r, ok := c.World().Resources.Get("data", "n1"); ok && len(r.Volumes) > 0 && r.Diskless == "" {
					t.Errorf("the disk remains: %+v", r)
				}
			})
		})
	}
}

func TestDeletedDiskPassesOnItsWritesAfterAReboot(t *testing.T) {
	withTwoDisks(t, func(t *testing.T, c *clustertest.Cluster) {
		cutOff(c, "n1")
		settle()
		c.Call("DELETE", replicasOfData+"/n1?wait=1s", nil)
		c.WriteData("n1", "late")
		settle()
		c.Node("n1").Machine.PowerLoss(0)
		restartController(c)
		c.PowerOn("n1")
		c.Network.HealAll()
		settle()
		c.ExpectReads("late", "n2")
		if _, remains := c.World().Resources.Get("data", "n1"); remains {
			t.Error("the replica remains")
		}
	})
}

// expectBothSides checks that a split brain is left to the user, who can then delete a side.
func expectBothSides(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	c.ExpectReads("one", "n1")
	if got := c.Node("n2").DRBD.Inspect("data", 0).Data; got != "two" {
		t.Errorf("n2 has %q", got)
	}
	if len(c.AlertsOfKind(v1.AlertStandAlone)) == 0 {
		t.Error("no alert reports the split brain")
	}
}

func TestDeletionFailsIfTheDiskHasDivergedSince(t *testing.T) {
	withTwoDisks(t, func(t *testing.T, c *clustertest.Cluster) {
		cutOff(c, "n1")
		settle()
		c.Call("DELETE", replicasOfData+"/n1?wait=1s", nil)
		c.WriteData("n2", "two")
		c.WriteData("n1", "one")
		bringBack(c, "n1")
		expectBothSides(t, c)
		c.Must("DELETE", replicasOfData+"/n1", nil)
		if _, remains := c.World().Resources.Get("data", "n1"); remains {
			t.Error("the repeated deletion has not removed the replica")
		}
	})
}

func TestNodeThatHasMissedQuorumIsReportedAndKeepsItsWrites(t *testing.T) {
	for name, addVote := range map[string]func(*clustertest.Cluster){
		"tiebreaker": func(c *clustertest.Cluster) { c.Node("n1").Stop(); setTiebreaker(c, "true") },
		"disk": func(c *clustertest.Cluster) {
			cutOff(c, "n1")
			settle()
			c.Call("POST", replicasOfData+"?wait=1s", []v1.ResourceCreate{clustertest.ReplicaRequest("n3", "pool")})
		},
		"activation": func(c *clustertest.Cluster) {
			c.Must("POST", replicasOfData+"/n2/deactivate", nil)
			setTiebreaker(c, "true")
			c.Network.Isolate("n1")
			c.Call("POST", replicasOfData+"/n2/activate?wait=1s", nil)
			settle()
			c.Node("n1").Stop()
			c.Network.HealAll()
		},
	} {
		t.Run(name, func(t *testing.T) {
			withTwoDisks(t, func(t *testing.T, c *clustertest.Cluster) {
				addVote(c)
				settle()
				c.Network.Isolate("n1")
				settle()
				c.WriteData("n1", "one")
				c.WriteData("n2", "two")
				_, explanation := c.Call("GET", "/v1/explain/resources/data", nil)
				if !strings.Contains(string(explanation), "can cause a split brain") {
					t.Errorf("both sides can write, but the explanation is %s", explanation)
				}
				d, _ := c.World().Definitions.Get("data")
				_, isReported := c.AlertAbout("Quorum is not in effect on node n1")
				if quorum := d.Props[model.KeyQuorum]; isReported != (quorum == "majority") {
					t.Errorf("quorum is %s, alert: %v", quorum, isReported)
				}
				c.Call("PUT", "/v1/nodes/n1/evacuate?wait=1s", nil)
				settle()
				bringBack(c, "n1")
				expectBothSides(t, c)
				if alert, remains := c.AlertAbout("Quorum is not in effect"); remains {
					t.Errorf("the alert remains: %+v", alert)
				}
			})
		})
	}
}

func TestOpenedReplicaCancelsTheDeletionOfItsNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newRace(t, nil, "n1", "n2", "n3")
		defer c.Close()
		c.fill("n1")
		device := c.devices("n3")[0]
		open := sync.OnceFunc(func() { c.write("n3", device, "late") })
		c.hook.Store(new(func(set wire.Set) {
			if slices.ContainsFunc(set.Resources, func(r wire.Resource) bool { return r.Delete }) {
				open()
			}
		}))
		c.ExpectRejected("DELETE", "/v1/nodes/n3", nil, "opened on node 'n3'")
		c.hook.Store(nil)
		c.release("n3", device)
		c.expect("n3", "late", "early")
		c.Must("DELETE", "/v1/nodes/n3", nil)
	})
}
