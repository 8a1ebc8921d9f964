package status_test

import (
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/status"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

func TestOrdinaryWorkRaisesNoAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		seen := map[string]bool{}
		watchErr := make(chan error)
		go func() {
			watchErr <- c.Controller().Engine().Await(t.Context(), func(w *model.World) bool {
				for _, n := range status.Cluster(w).Alerts {
					if n.Kind != v1.AlertUnauthenticated {
						seen[n.Severity+": "+n.Message+" "+n.Cause] = true
					}
				}
				_, done := w.Groups.Get("end")
				return done
			})
		}()
		for _, group := range []string{"two", "three"} {
			c.Spawn(group, group)
			time.Sleep(time.Minute) // simulated time
			path := "/v1/resource-definitions/" + group
			c.Must("POST", path+"/volume-definitions",
				v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 1 << 16}})
			time.Sleep(time.Minute) // simulated time
			c.Must("POST", path+"/snapshots", v1.Snapshot{Name: "snap"})
			c.Call("POST", path+"/clone", v1.ResourceDefinitionCloneRequest{Name: group + "-clone"})
			time.Sleep(time.Minute) // simulated time
		}
		c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "end"})
		if err := <-watchErr; err != nil || len(seen) > 0 {
			t.Errorf("alerts were raised: %v (%v)", seen, err)
		}
	})
}

func TestStoppedSatellitesMeanUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		defer c.Close()
		c.Spawn("two", "data")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
		c.Node("n1").Stop()
		c.Node("n2").Stop()
		time.Sleep(time.Minute) // simulated time
		c.WriteData("n1", "still usable")
		if got := cluster.Get[v1.ClusterStatus](c, "/v1/status").
			Resources; got != (v1.ResourceCounts{Total: 1, Unknown: 1}) {
			t.Errorf("resource counts = %+v", got)
		}
		c.ExpectAlerts("unknown whether", "Node n1", "Node n2")
	})
}

func TestBrokenReplicationLinkRaisesAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Spawn("three", "data")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
		c.Network.Cut("n1", "n2")
		time.Sleep(time.Minute) // simulated time
		c.ExpectAlerts("links are down on n1 and n2")
		c.Network.Heal("n1", "n2")
		time.Sleep(time.Minute) // simulated time
		c.ExpectAlerts()
	})
}

func TestEvacuationBlockedByUserRaisesAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 4)
		defer c.Close()
		c.Spawn("three", "data")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
		if err := c.Node("n1").Machine.HoldOpen(clustertest.DRBDDevice); err != nil {
			t.Fatal(err)
		}
		c.Must("PUT", "/v1/nodes/n1/evacuate", nil)
		time.Sleep(5 * time.Minute) // simulated time
		c.ExpectAlerts("cannot be moved off node n1")
		if err := c.Node("n1").Machine.Release(clustertest.DRBDDevice); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Minute) // simulated time
		c.ExpectAlerts()
	})
}
