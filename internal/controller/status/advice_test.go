package status_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// spawnSingleDisk spawns resource "data" from group "single", with its only diskful replica on n1.
func spawnSingleDisk(c *clustertest.Cluster, layers ...string) {
	c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "single",
		SelectFilter: &v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(1)), LayerStack: layers}})
	c.Spawn("single", "data")
	time.Sleep(time.Minute) // simulated time
}

func TestLossOfLastDiskIsCritical(t *testing.T) {
	for _, layers := range [][]string{{"storage"}, {"drbd", "storage"}} {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.WithDRBD(t, 2)
			defer c.Close()
			spawnSingleDisk(c, layers...)
			c.Node("n1").Stop()
			time.Sleep(time.Minute) // simulated time
			c.Must("DELETE", "/v1/nodes/n1/lost", nil)
			got := cluster.Get[v1.ClusterStatus](c, "/v1/status")
			want := v1.ResourceCounts{Total: 1, Unavailable: 1}
			if got.Resources != want || got.Alerts[0].Severity != v1.AlertCritical {
				t.Errorf("%v: status = %+v", layers, got)
			}
			clustertest.ExpectWarning(t, c.Must("POST", "/v1/resource-groups/single/adjust", nil), "No disk was added")
			c.ExpectAlerts("data is lost")
			c.Must("POST", "/v1/resource-definitions/data/resources",
				[]v1.ResourceCreate{clustertest.ReplicaRequest("n2", "pool")})
			time.Sleep(time.Minute) // simulated time
			c.ExpectAlerts()
		})
	}
}

func TestUnplacedDefinitionIsWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		defer c.Close()
		c.DefineResource("data", nil)
		c.ExpectAlerts("No node has a diskful replica")
		if got := c.AlertsOfKind(v1.AlertRedundancy); len(got) != 1 || got[0].Severity != v1.AlertWarning {
			t.Errorf("alerts = %+v, want one warning", got)
		}
	})
}

func TestAdviceForSingleUnreplicatedDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		defer c.Close()
		spawnSingleDisk(c, "storage")
		clustertest.ExpectWarning(t, c.Must("PUT", "/v1/resource-groups/single", v1.ResourceGroupModify{
			SelectFilter: &v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(2))}}), "not replicated")
		c.Must("DELETE", "/v1/resource-definitions/data/resources/n2", nil)
		if got := cluster.Get[[]v1.Resource](c, "/v1/resource-definitions/data/resources"); len(got) != 1 {
			t.Errorf("resources = %+v, want exactly one", got)
		}
		if status, body := c.Call("GET", "/v1/explain/resources/data", nil); status != 200 ||
			strings.Contains(string(body), "adjust") {
			t.Errorf("explain returned %d %s", status, body)
		}
		c.Must("PUT", "/v1/nodes/n1/evacuate", nil)
		c.ExpectAlerts("cannot be moved")
	})
}
