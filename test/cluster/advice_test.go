package cluster

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
)

// singleDisk spawns resource data with one disk on n1, in group single.
func singleDisk(c *Cluster, layers ...string) {
	c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "single",
		SelectFilter: &v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(1)), LayerStack: layers}})
	spawn(c, "single", "data")
	time.Sleep(time.Minute) // simulated time
}

func TestLossOfLastDiskIsCritical(t *testing.T) {
	for _, layers := range [][]string{{"storage"}, {"drbd", "storage"}} {
		synctest.Test(t, func(t *testing.T) {
			c := replicated(t, 2)
			defer c.Close()
			singleDisk(c, layers...)
			c.Node("n1").Stop()
			time.Sleep(time.Minute) // simulated time
			c.Must("DELETE", "/v1/nodes/n1/lost", nil)
			got := Get[v1.ClusterStatus](c, "/v1/status")
			want := v1.ResourceCounts{Total: 1, Unreachable: 1}
			if got.Resources != want || got.Alerts[0].Severity != v1.AlertCritical {
				t.Errorf("%v: the status is %+v", layers, got)
			}
			warns(t, c.Must("POST", "/v1/resource-groups/single/adjust", nil), "No disk is added")
			expectAlerts(t, c, "data is lost")
			c.Must("POST", "/v1/resource-definitions/data/resources", []v1.ResourceCreate{onPool("n2", "pool")})
			time.Sleep(time.Minute) // simulated time
			expectAlerts(t, c)
		})
	}
}

func TestUnplacedDefinitionIsWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := replicated(t, 2)
		defer c.Close()
		defined(c, "data", nil)
		expectAlerts(t, c, "No node has a copy")
		if got := alertsOfKind(c, v1.AlertRedundancy); len(got) != 1 || got[0].Severity != v1.AlertWarning {
			t.Errorf("the alerts are %+v", got)
		}
	})
}

func TestAdviceForSingleUnreplicatedDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := replicated(t, 2)
		defer c.Close()
		singleDisk(c, "storage")
		warns(t, c.Must("PUT", "/v1/resource-groups/single", v1.ResourceGroupModify{
			SelectFilter: &v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(2))}}), "not replicated")
		c.Must("DELETE", "/v1/resource-definitions/data/resources/n2", nil)
		if got := Get[[]v1.Resource](c, "/v1/resource-definitions/data/resources"); len(got) != 1 {
			t.Errorf("the resources are %+v", got)
		}
		if status, body := c.Call("GET", "/v1/explain/resources/data", nil); status != 200 ||
			strings.Contains(string(body), "adjust") {
			t.Errorf("explain responds %d %s", status, body)
		}
		c.Must("PUT", "/v1/nodes/n1/evacuate", nil)
		expectAlerts(t, c, "cannot be moved")
	})
}

func TestGroupWithoutDRBDWarnsOfSeveralDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := replicated(t, 2)
		defer c.Close()
		filter := &v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(2)), LayerStack: []string{"storage"}}
		warns(t, c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "plain", SelectFilter: filter}),
			"not replicated")
		warns(t, c.Must("PUT", "/v1/resource-groups/two", v1.ResourceGroupModify{SelectFilter: filter}),
			"not replicated")
	})
}

func TestEvacuationAdviceNamesNodeOfUnreplicatedSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := unreplicatedCluster(t)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "s1"})
		_, body := c.Call("PUT", "/v1/nodes/n2/evacuate", nil)
		if !strings.Contains(string(body), "--snapshot s1 --node n2") {
			t.Errorf("the response is %s", body)
		}
		b := backUp(t, c, v1.BackupCreate{RscName: "data", SnapName: "s1", NodeName: "n2"})
		if !b.Success || b.OriginNode != "n2" {
			t.Errorf("the backup is %+v", b)
		}
	})
}
