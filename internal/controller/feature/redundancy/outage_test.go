package redundancy_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// TestFailureWhileReplicaIsAdded fails a diskful node before and after the new replica has connected.
func TestFailureWhileReplicaIsAdded(t *testing.T) {
	for _, hasConnected := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := zoneFixture{clustertest.WithDRBD(t, 4), t}
			defer c.Close()
			c.Spawn("two", "data")
			c.HoldOpen("n1")
			c.Network.HoldResync(true)
			if !hasConnected {
				c.Network.Isolate("n4")
			}
			c.Call("POST", "/v1/resource-definitions/data/resources/n4?wait=5s",
				clustertest.ReplicaRequest("n4", "pool"))
			// DRBD would count a voter as missing during its first handshake, and the tiebreaker would not suffice.
			if r, _ := c.World().Resources.Get("data", "n4"); r.DRBD.HasVote() != hasConnected {
				t.Errorf("connected: %v, but the new replica is %+v", hasConnected, r.DRBD)
			}
			c.PowerOff("n2")
			c.WriteData("n1", "before")
			c.Network.HealAll()
			c.Network.HoldResync(false)
			for range 60 {
				c.WriteData("n1", "after")
				time.Sleep(time.Second)
			}
			if got := c.Node("n4").DRBD.Inspect("data", 0); got.Disk != "UpToDate" || got.Data != "after" {
				t.Errorf("the new replica is %+v", got)
			}
		})
	}
}

func TestStaleNodeWaitsForItsPeer(t *testing.T) {
	for name, resolve := range map[string]func(zoneFixture){
		"the peer returns": func(c zoneFixture) {
			c.PowerOn("n1")
			c.ExpectReads("new", "n2")
			c.PowerOff("n1")
		},
		"a user overrides": func(c zoneFixture) {
			c.Must("PUT", "/v1/resource-definitions/data?wait=10s",
				v1.ResourceDefinitionModify{OverrideProps: map[string]string{model.KeyQuorum: "off"}})
		},
		"the peer is lost": func(c zoneFixture) { c.Must("DELETE", "/v1/nodes/n1/lost", nil) },
	} {
		t.Run(name, func(t *testing.T) {
			runInZones(t, "AB", func(c zoneFixture) {
				c.Spawn("two", "data")
				c.WriteData("n2", "old")
				c.PowerOff("n2")
				c.WriteData("n1", "new")
				c.PowerOff("n1")
				c.PowerOn("n2")
				c.expectNoWrite("n2")
				c.Node("n2").Stop()
				c.PowerOn("n2")
				time.Sleep(70 * time.Minute) // an eviction must not decide it
				c.expectNoWrite("n2")
				if alert, _ := c.AlertAbout("suspended"); alert.Severity != v1.AlertCritical {
					t.Errorf("got the alert %+v", alert)
				}
				if name == "the peer returns" {
					c.Call("PUT", "/v1/nodes/n1/restore?wait=1s", nil)
				}
				resolve(c)
				time.Sleep(time.Minute)
				c.WriteData("n2", "after")
			})
		})
	}
}

func TestLoneStartIsExplainedAtOnce(t *testing.T) {
	runInZones(t, "AB", func(c zoneFixture) {
		c.Spawn("two", "data")
		c.PowerOff("n2", "n1")
		c.Node("n2").Start(c.Logger())
		time.Sleep(20 * time.Second)
		if alert, _ := c.AlertAbout("suspended"); !strings.Contains(alert.Correction, "--unset-quorum") {
			t.Errorf("got the alert %+v", alert)
		}
	})
}

func TestNewerNodeDoesNotWait(t *testing.T) {
	runInZones(t, "AB", func(c zoneFixture) {
		c.Spawn("two", "data")
		c.PowerOff("n2")
		c.WriteData("n1", "new")
		c.Reboot("n1")
		c.WriteData("n1", "after")
	})
}

func TestTotalOutageIsCritical(t *testing.T) {
	runInZones(t, "ABC", func(c zoneFixture) {
		c.Spawn("two", "data")
		for _, nodes := range [][]string{{"n1", "n2"}, {"n3"}} {
			c.PowerOff(nodes...)
			if got := cluster.Get[v1.ClusterStatus](c, "/v1/status").Alerts; !slices.ContainsFunc(got,
				func(a v1.Alert) bool { return a.Severity == v1.AlertCritical && a.Resource == "data" }) {
				t.Errorf("without %v, the alerts are %+v", nodes, got)
			}
		}
	})
}

func TestUnusedVolumeWithoutQuorumIsCriticalAtOnce(t *testing.T) {
	runInZones(t, "ABC", func(c zoneFixture) {
		c.Spawn("two", "data")
		for _, node := range []string{"n2", "n3"} {
			c.Node(node).Stop()
			c.Network.Isolate(node)
		}
		time.Sleep(10 * time.Second)
		c.expectNoWrite("n1")
		if alert, _ := c.AlertAbout("suspended"); alert.Severity != v1.AlertCritical {
			t.Errorf("got the alert %+v", alert)
		}
	})
}

func TestDefectiveVersionIsAnAlert(t *testing.T) {
	runInZones(t, "ABC", func(c zoneFixture) {
		for _, node := range []string{"n1", "n2"} {
			c.Node(node).Stop()
			c.Node(node).DRBD.Kernel = "9.2.18"
		}
		c.PowerOn("n1", "n2")
		c.Spawn("two", "data")
		time.Sleep(time.Minute)
		c.ExpectAlerts("silently diverge")
		if alert, _ := c.AlertAbout("diverge"); !strings.Contains(alert.Cause, "n1, n2") {
			t.Errorf("got %+v", alert)
		}
	})
}
