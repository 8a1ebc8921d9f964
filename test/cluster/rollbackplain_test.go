package cluster

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
)

// plainPair makes resource data on two nodes without replication: each has data of its own.
func plainPair(t *testing.T) *Cluster {
	t.Helper()
	c := replicated(t, 2)
	count := v1.FlexInt(2)
	c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "plain", SelectFilter: &v1.AutoSelectFilter{PlaceCount: &count, LayerStack: []string{"storage"}}})
	spawn(c, "plain", "data")
	return c
}

// TestRollbackWithoutDRBD ends, and leaves a volume that can be changed and deleted.
func TestRollbackWithoutDRBD(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := plainPair(t)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "s1"})
		t.Log(c.Must("POST", "/v1/resource-definitions/data/snapshot-rollback/s1", nil))
		if got := keptSnapshots(t, c, "data"); got != "s1" {
			t.Errorf("the snapshots are %s", got)
		}
		if d, _ := c.World().Definitions.Get("data"); d.Rollback != nil || d.Deleting != nil {
			t.Errorf("left is %+v %+v", d, d.Rollback)
		}
		for r := range c.World().Resources.Under("data") {
			st, _ := c.World().ResourceStatus.Get("data", r.Node)
			t.Logf("%+v %+v", r, st)
		}
		c.Must("DELETE", "/v1/resource-definitions/data/snapshots/s1", nil)
		c.Must("DELETE", "/v1/resource-definitions/data", nil)
		time.Sleep(time.Minute) // simulated time
		if _, there := c.World().Definitions.Get("data"); there {
			t.Error("the resource is still there")
		}
	})
}

// TestSurplusIsSaid: who asks for more copies than the group is told that they do not stay, and
// who deletes the last one is told that, too.
func TestSurplusIsSaid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := replicated(t, 3)
		defer c.Close()
		spawn(c, "two", "data")
		says := func(rcs []v1.ApiCallRc, words string) bool {
			return slices.ContainsFunc(rcs, func(rc v1.ApiCallRc) bool { return strings.Contains(rc.Message, words) })
		}
		three := v1.FlexInt(3)
		got := c.Must("POST", "/v1/resource-definitions/data/autoplace", v1.AutoPlaceRequest{SelectFilter: &v1.AutoSelectFilter{PlaceCount: &three}})
		if !says(got, "asks for 2: the surplus is removed again") {
			t.Errorf("the answer is %+v", got)
		}
		groupOfOne(c, "n1")
		spawn(c, "one", "single")
		if got := c.Must("DELETE", "/v1/resource-definitions/single/resources/n1", nil); !says(got, "The last copy of resource") {
			t.Errorf("the answer is %+v", got)
		}
		time.Sleep(time.Minute) // simulated time
		if s := Get[v1.ClusterStatus](c, "/v1/status"); !slices.ContainsFunc(s.Alerts, func(n v1.Alert) bool { return n.Resource == "single" }) {
			t.Errorf("nothing is said of the resource without a copy: %+v", s)
		}
	})
}
