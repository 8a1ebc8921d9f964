package redundancy_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const replicasPath = "/v1/resource-definitions/data/resources/"

func (c zoneFixture) attachWithoutVote(node string) {
	c.Must("POST", replicasPath+node,
		v1.ResourceCreate{Resource: &v1.Resource{Flags: []string{"DRBD_DISKLESS"}}, DRBDClient: true})
	time.Sleep(time.Minute)
}

func TestOnlyOneSideWinsATie(t *testing.T) {
	for _, writers := range [][2]string{{"n3", "n4"}, {"n5", "n6"}} {
		runInZones(t, "ABABAB", func(c zoneFixture) {
			c.Spawn("two", "data")
			c.attach("n3")
			c.attach("n4")
			if writers[0] == "n5" {
				c.attachWithoutVote("n5")
				c.attachWithoutVote("n6")
			}
			c.HoldOpen(writers[0])
			c.expectTolerance(v1.ToleratesNode)
			c.Network.Partition("n1", "n3", "n5")
			write := func(node string) error {
				return c.Node(node).Machine.WriteContent(clustertest.DRBDDevice, simhost.KeyUserData, node)
			}
			if write(writers[0]) == nil && write(writers[1]) == nil {
				t.Errorf("both %v have written", writers)
			}
		})
	}
}

func TestEvictedTiebreakerLosesItsVote(t *testing.T) {
	runInZones(t, "AAAA", func(c zoneFixture) {
		c.Spawn("two", "data")
		c.HoldOpen("n1")
		c.PowerOff("n3")
		time.Sleep(70 * time.Minute)
		c.expectTolerance(v1.ToleratesNode)
		c.PowerOff("n2")
		c.WriteData("n1", "after")
		c.PowerOn("n2", "n3")
		c.Must("PUT", "/v1/nodes/n3/restore", nil)
		time.Sleep(5 * time.Minute)
		c.ExpectAlerts()
		c.PowerOff("n2")
		c.WriteData("n1", "again")
	})
}

func TestClientWaitsWithTheStaleNode(t *testing.T) {
	for _, absence := range []time.Duration{time.Minute, 70 * time.Minute} {
		runInZones(t, "ABC", func(c zoneFixture) {
			c.Must("PUT", "/v1/nodes/n3", v1.NodeModify{OverrideProps: map[string]string{"AutoplaceTarget": "false"}})
			c.Spawn("two", "data")
			c.attachWithoutVote("n3")
			got := cluster.Get[v1.FailureReport](c, "/v1/explain/failure").Resources[0]
			if !strings.Contains(got.Cause, "split brain") {
				t.Errorf("the prediction omits the risk of a partition: %+v", got)
			}
			c.PowerOff("n2")
			c.WriteData("n3", "new")
			c.PowerOff("n1", "n3")
			c.PowerOn("n2", "n3")
			time.Sleep(absence)
			c.expectNoWrite("n3")
			c.Call("PUT", "/v1/nodes/n1/restore?wait=1s", nil)
			c.PowerOn("n1")
			c.ExpectReads("new", "n2", "n3")
		})
	}
}

func TestChangesKeepOrReportTheZones(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := zoneFixture{clustertest.WithZones(t, "ABCA"), t}
		defer c.Close()
		c.Spawn("zonal3", "data")
		c.Must("PUT", "/v1/resource-groups/zonal3", map[string]any{"select_filter": map[string]any{
			"replicas_on_different": []string{}, "x_replicas_on_different_map": map[string]int{"Aux/zone": 2}}})
		clustertest.ExpectWarning(t, c.Must("PUT", "/v1/nodes/n3/evacuate", nil), "remains on node 'n3'")
		time.Sleep(10 * time.Minute)
		c.expectTolerance(v1.ToleratesZone)
		c.Must("PUT", "/v1/nodes/n3/restore", nil)
		c.ExpectRejected("POST", "/v1/nodes/n3/storage-pools/pool/drain", nil, "zone Aux/zone=A")

		c.Network.HoldResync(true)
		clustertest.ExpectWarning(t, c.Must("POST", replicasPath+"n4", clustertest.ReplicaRequest("n4", "pool")),
			"no longer survives")
		time.Sleep(time.Minute)
		if _, found := c.AlertAbout("zone Aux/zone=A would stop I/O"); !found {
			t.Error("there is no alert during the sync")
		}
	})
}

func TestReplicasAreComparedAfterLostQuorum(t *testing.T) {
	runInZones(t, "ABC", func(c zoneFixture) {
		c.Spawn("two", "data")
		c.HoldOpen("n1")
		c.WriteData("n1", "acknowledged")
		c.Network.Isolate("n1")
		time.Sleep(time.Minute)
		c.Network.HealAll()
		c.Node("n2").DRBD.Corrupt("data", 0, "missed")
		time.Sleep(15 * time.Minute)
		c.ExpectAlerts("replicas have different data")
	})
}

func TestClientCountsAnInactiveDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl, _ := clustertest.WithThreeReplicas(t, 4)
		c := zoneFixture{cl, t}
		defer c.Close()
		c.attach("n4")
		c.HoldOpen("n4")
		c.Must("PUT", "/v1/resource-definitions/data", v1.ResourceDefinitionModify{ResourceGroup: "two"})
		clustertest.ExpectWarning(t, c.Must("POST", replicasPath+"n3/deactivate", nil), "no longer survives")
		time.Sleep(time.Minute)
		c.WriteData("n4", "before")
		c.ExpectAlerts("one more node would stop I/O")
		c.Network.Partition("n1", "n3")
		c.expectNoWrite("n4")
		c.Network.HealAll()
		c.WriteData("n4", "after")
	})
}

func TestNewVotesWaitForAnOfflineDisk(t *testing.T) {
	runInZones(t, "AAAAA", func(c zoneFixture) {
		c.Spawn("two", "data")
		c.Node("n1").Stop()
		time.Sleep(time.Minute)
		c.attach("n4")
		c.attach("n5")
		c.Network.Partition("n1", "n3")
		c.WriteData("n1", "left")
		c.expectNoWrite("n2")
		c.expectNoWrite("n4")
		c.Network.HealAll()
		c.PowerOn("n1")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n4": "Diskless", "n5": "Diskless"})
		c.ExpectReads("left", "n4")
	})
}

func TestMigrationOutOfAZoneWarns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := zoneFixture{clustertest.WithZones(t, "ABCAC"), t}
		defer c.Close()
		c.Spawn("zonal3", "data")
		c.attach("n4")
		clustertest.ExpectWarning(t, c.Must("PUT", replicasPath+"n4/migrate-disk/n3/pool", nil), "no longer survives")
	})
}

func TestActivityLogIsNotResizedUnderLoad(t *testing.T) {
	const key, definition = "DrbdOptions/Disk/al-extents", "/v1/resource-definitions/data"
	set := func(value string) any { return map[string]any{"override_props": map[string]string{key: value}} }
	runInZones(t, "ABC", func(c zoneFixture) {
		c.Spawn("two", "data")
		c.Must("POST", "/v1/controller/properties", set("2003"))
		c.HoldOpen("n1")
		time.Sleep(time.Second)
		c.ExpectRejected("POST", "/v1/controller/properties", set("6007"), key+" 2003")
		for _, path := range []string{"/v1/resource-groups/two", definition, definition + "/volume-definitions/0"} {
			c.ExpectRejected("PUT", path, set("6007"), "node 'n1' uses it")
		}
		c.Must("PUT", definition, set("2003"))
		c.Must("POST", "/v1/controller/properties", set("6007"))
	})
}

func TestClientThatNoticesAPartitionFirstLosesQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl, _ := clustertest.WithThreeReplicas(t, 4)
		c := zoneFixture{cl, t}
		defer c.Close()
		c.attach("n4")
		c.HoldOpen("n4")
		for range 2 {
			c.StopController()
			for _, node := range []string{"n4", "n3"} {
				c.Network.Cut(node, "n1")
				c.Network.Cut(node, "n2")
			}
			time.Sleep(time.Second)
			c.expectNoWrite("n4")
			c.Network.HealAll()
			c.StartController()
			time.Sleep(5 * time.Minute)
			c.WriteData("n4", "after")
			c.ExpectAlerts()
		}
	})
}

func TestClientLosesQuorumWithOneOfTwoDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl, _ := clustertest.WithThreeReplicas(t, 4)
		c := zoneFixture{cl, t}
		defer c.Close()
		c.Must("PUT", "/v1/resource-definitions/data/resources/n1/toggle-disk/diskless", nil)
		c.Must("POST", "/v1/resource-definitions/data/resources", []v1.ResourceCreate{{DRBDClient: true,
			Resource: &v1.Resource{NodeName: "n4"}}})
		c.HoldOpen("n4")
		c.StopController()
		for _, node := range []string{"n4", "n3"} {
			c.Network.Cut(node, "n2")
			c.Network.Cut(node, "n1")
		}
		time.Sleep(time.Second)
		c.expectNoWrite("n4")
	})
}

func TestReturnOfAClientThatHasMissedWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl, _ := clustertest.WithThreeReplicas(t, 4)
		c := zoneFixture{cl, t}
		defer c.Close()
		c.attach("n4")
		c.HoldOpen("n4")
		c.WriteData("n4", "old")
		c.Network.Partition("n1", "n3")
		c.WriteData("n1", "new")
		c.Network.HealAll()
		time.Sleep(2 * time.Minute)
		c.expectNoWrite("n4")
		got := cluster.Get[v1.Diagnosis](c, "/v1/resource-definitions/data/doctor")
		if !strings.Contains(fmt.Sprint(got.Findings), "n4 still uses the volume") {
			t.Errorf("findings = %+v", got.Findings)
		}
		if err := c.Node("n4").Machine.Release(clustertest.DRBDDevice); err != nil {
			t.Fatal(err)
		}
		for range 300 {
			time.Sleep(time.Second)
			if cluster.Get[v1.ClusterStatus](c, "/v1/status").Resources.Healthy == 1 {
				break
			}
		}
		if err := c.Node("n4").Machine.WriteContent(clustertest.DRBDDevice, simhost.KeyUserData, "new"); err != nil {
			t.Errorf("the client cannot write to a healthy resource: %v", err)
		}
	})
}
