package rollback_test

import (
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// plainPair returns a cluster with resource "data" on two nodes without DRBD, so each node has independent
// data.
func plainPair(t *testing.T) *clustertest.Cluster {
	t.Helper()
	c := clustertest.WithDRBD(t, 2)
	count := v1.FlexInt(2)
	c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{
		Name:         "plain",
		SelectFilter: &v1.AutoSelectFilter{PlaceCount: &count, LayerStack: []string{"storage"}},
	})
	c.Spawn("plain", "data")
	return c
}

// TestRollbackWithoutDRBD checks that a rollback without DRBD finishes and leaves a resource that can be
// modified and deleted.
func TestRollbackWithoutDRBD(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := plainPair(t)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "s1"})
		t.Log(c.Must("POST", "/v1/resource-definitions/data/snapshot-rollback/s1", nil))
		if got := remainingSnapshots(t, c, "data"); got != "s1" {
			t.Errorf("snapshots = %s", got)
		}
		if d, _ := c.World().Definitions.Get("data"); d.Rollback != nil || d.Deleting != nil {
			t.Errorf("the definition still has rollback or deletion state: %+v %+v", d, d.Rollback)
		}
		for r := range c.World().Resources.Under("data") {
			st, _ := c.World().ResourceStatus.Get("data", r.Node)
			t.Logf("%+v %+v", r, st)
		}
		c.Must("DELETE", "/v1/resource-definitions/data/snapshots/s1", nil)
		c.Must("DELETE", "/v1/resource-definitions/data", nil)
		time.Sleep(time.Minute) // simulated time
		if _, exists := c.World().Definitions.Get("data"); exists {
			t.Error("the resource still exists")
		}
	})
}

// TestRollbackWithoutDRBDOnAnEvacuatingNode checks that no disk is deleted that could not be recreated.
func TestRollbackWithoutDRBDOnAnEvacuatingNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := plainPair(t)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "s1"})
		c.Must("PUT", "/v1/nodes/n1/evacuate", nil)
		c.ExpectRejected("POST", "/v1/resource-definitions/data/snapshot-rollback/s1", nil, "evacuated")
	})
}
