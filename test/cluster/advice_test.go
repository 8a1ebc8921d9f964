package cluster

import (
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
			if got.Resources != (v1.ResourceTally{Total: 1, Unreachable: 1}) || got.Needs[0].Severity != v1.NeedCritical {
				t.Errorf("%v: the status is %+v", layers, got)
			}
			alerts(t, c, "data is lost")
			c.Must("POST", "/v1/resource-definitions/data/resources", []v1.ResourceCreate{onPool("n2", "pool")})
			time.Sleep(time.Minute) // simulated time
			alerts(t, c)
		})
	}
}
