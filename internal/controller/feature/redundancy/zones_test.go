package redundancy_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// zoneFixture is a cluster in which n1 and n2 are in different zones, and have the only storage. All sleeps are in
// simulated time.
type zoneFixture struct {
	*clustertest.Cluster
	t *testing.T
}

func runInZones(t *testing.T, zones string, test func(zoneFixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := zoneFixture{clustertest.WithZones(t, zones), t}
		defer c.Close()
		for i := 3; i <= len(zones); i++ {
			c.Must("DELETE", fmt.Sprintf("/v1/nodes/n%d/storage-pools/pool", i), nil)
		}
		test(c)
	})
}

func (c zoneFixture) attach(node string) {
	c.Must("POST", "/v1/resource-definitions/data/resources/"+node+"/make-available", nil)
	time.Sleep(time.Minute)
}

func (c zoneFixture) expectTolerance(want v1.Tolerance) {
	c.t.Helper()
	if got := cluster.Get[v1.FailureReport](c, "/v1/explain/failure").Resources[0]; got.Tolerates != want {
		c.t.Errorf("got %+v, want it to tolerate %s", got, want)
	}
}

func (c zoneFixture) expectOutcome(query string, want v1.FailureOutcome) {
	c.t.Helper()
	if got := cluster.Get[v1.FailureReport](c, "/v1/explain/failure?"+query).Resources[0]; got.Outcome != want {
		c.t.Errorf("%s: got %+v, want %s", query, got, want)
	}
}

func (c zoneFixture) expectNoWrite(node string) {
	c.t.Helper()
	if c.Node(node).Machine.WriteContent(clustertest.DRBDDevice, simhost.KeyUserData, "stale") == nil {
		c.t.Errorf("%s can write", node)
	}
}

func (c zoneFixture) useTools(utils string, nodes ...string) {
	for _, node := range nodes {
		c.Node(node).Stop()
		c.Node(node).DRBD.Utils = utils
	}
	c.PowerOn(nodes...)
}

func TestClientKeepsWitness(t *testing.T) {
	for _, utils := range []string{"9.22.0", "9.36.2"} {
		for _, isPartition := range []bool{false, true} {
			runInZones(t, "ABCA", func(c zoneFixture) {
				c.useTools(utils, "n1", "n2", "n3", "n4")
				c.Spawn("zonal2", "data")
				c.attach("n4")
				c.HoldOpen("n4")
				c.WriteData("n4", "before")
				c.ExpectAlerts()
				c.expectTolerance(v1.ToleratesZone)
				c.expectOutcome("zones=A", v1.FailureSurvived)
				if isPartition {
					c.Network.Partition("n1", "n4")
					c.expectNoWrite("n4")
				} else {
					c.PowerOff("n1", "n4")
				}
				c.ExpectReads("before", "n2")
				c.WriteData("n2", "after")
			})
		}
	}
}

func TestTiebreakerMovesToWitnessZone(t *testing.T) {
	for _, hasClient := range []bool{false, true} {
		runInZones(t, "ABCA", func(c zoneFixture) {
			c.PowerOff("n3")
			c.Spawn("zonal2", "data")
			if hasClient {
				c.attach("n4")
			}
			time.Sleep(time.Minute)
			c.ExpectAlerts("Node n3 is offline", "zone Aux/zone=A would stop I/O")
			c.expectTolerance(v1.ToleratesNode)
			c.expectOutcome("zones=Aux/zone=A", v1.FailureNoQuorum)
			c.PowerOn("n3")
			time.Sleep(time.Minute)
			c.ExpectAlerts()
			c.expectTolerance(v1.ToleratesZone)
			if stays := len(c.Node("n4").DRBD.ResourceNames()) > 0; stays != hasClient {
				t.Errorf("n4 has a replica: %v", stays)
			}
			c.PowerOff("n1", "n4")
			c.WriteData("n2", "after")
		})
	}
}

func TestClientGetsVoteBackWithoutWitness(t *testing.T) {
	runInZones(t, "ABCA", func(c zoneFixture) {
		c.Spawn("zonal2", "data")
		c.attach("n4")
		c.HoldOpen("n4")
		c.PowerOff("n3")
		c.expectTolerance(v1.ToleratesNothing)
		c.Must("DELETE", "/v1/nodes/n3/lost", nil)
		time.Sleep(2 * time.Minute)
		c.expectTolerance(v1.ToleratesNode)
		c.PowerOff("n2")
		c.WriteData("n4", "after")
	})
}

func TestTiebreakerWaitsForItsSuccessor(t *testing.T) {
	runInZones(t, "ABAA", func(c zoneFixture) {
		c.Spawn("two", "data")
		c.HoldOpen("n1")
		c.Network.Isolate("n4")
		c.Call("POST", "/v1/resource-definitions/data/resources/n4/make-available?wait=1s", nil)
		time.Sleep(time.Minute)
		c.PowerOff("n2")
		c.WriteData("n1", "after")
		c.Network.HealAll()
		c.PowerOn("n2")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n4": "Diskless"})
	})
}

func TestDisksSpreadAcrossZones(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := zoneFixture{clustertest.WithZones(t, "ABC"), t}
		defer c.Close()
		c.Spawn("zonal3", "data")
		c.WriteData("n1", "before")
		c.Must("PUT", "/v1/nodes/n3", v1.NodeModify{OverrideProps: map[string]string{"Aux/zone": "A"}})
		time.Sleep(130 * time.Minute)
		c.ExpectAlerts("zone Aux/zone=A would stop I/O")
		c.AddNode("n4", 64<<20)
		c.Register("n4")
		c.Must("PUT", "/v1/nodes/n4", v1.NodeModify{OverrideProps: map[string]string{"Aux/zone": "C"}})
		time.Sleep(65 * time.Minute)
		c.ExpectAlerts()
		c.PowerOff("n1", "n3")
		c.ExpectReads("before", "n4")
		c.WriteData("n4", "after")
	})
}

func TestUnknownNodeOrZone(t *testing.T) {
	runInZones(t, "AB", func(c zoneFixture) {
		c.ExpectRejected("GET", "/v1/explain/failure?nodes=n9", nil, "Node 'n9' not found")
		c.ExpectRejected("GET", "/v1/explain/failure?zones=C", nil, "Aux/zone=A, Aux/zone=B")
	})
}

func TestEvacuationKeepsLastWitness(t *testing.T) {
	runInZones(t, "ABCA", func(c zoneFixture) {
		c.Spawn("zonal2", "data")
		c.Must("PUT", "/v1/nodes/n3/evacuate", nil)
		time.Sleep(10 * time.Minute)
		c.expectTolerance(v1.ToleratesZone)
	})
}

// A client in a data zone must not make the only possible witness leave, and return as a new replica.
func TestDeletedReplicaStaysAsWitness(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := zoneFixture{clustertest.WithZones(t, "ABCA"), t}
		defer c.Close()
		c.Must("DELETE", "/v1/nodes/n4/storage-pools/pool", nil)
		c.Spawn("zonal3", "data")
		c.attach("n4")
		c.HoldOpen("n4")
		before, _ := c.World().Resources.Get("data", "n3")
		expectWitness := func() {
			t.Helper()
			time.Sleep(time.Minute)
			r, _ := c.World().Resources.Get("data", "n3")
			if r == nil || r.UUID != before.UUID || r.Diskless != model.Tiebreaker {
				t.Fatalf("replica %s has become %+v", before.UUID, r)
			}
			c.expectTolerance(v1.ToleratesZone)
			c.WriteData("n4", "data")
		}
		c.Must("PUT", "/v1/resource-definitions/data", v1.ResourceDefinitionModify{ReplicaCount: new(int32(2))})
		expectWitness()
		c.attach("n3")
		c.Must("DELETE", "/v1/resource-definitions/data/resources/n3", nil)
		expectWitness()
		c.PowerOff("n1", "n4")
		c.ExpectReads("data", "n2")
		c.WriteData("n2", "after")
	})
}
