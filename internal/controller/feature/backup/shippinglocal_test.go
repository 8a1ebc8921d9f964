package backup_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// TestShipWithinCluster checks that a remote with the cluster's own ID needs neither a token nor a network.
func TestShipWithinCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, nil)
		defer c.Close()
		if rcs := c.Must("POST", "/v1/remotes/linstor", v1.LinstorRemote{
			RemoteName: "far",
			URL:        "127.0.0.1",
			ClusterID:  c.World().Props()["Cluster/LocalID"],
		}); len(rcs) != 1 {
			t.Errorf("creating the remote: %+v", rcs)
		}
		ship := v1.BackupShip{
			SrcRscName:     "aa",
			DstRscName:     "copy",
			DstNodeName:    "n3",
			StorPoolRename: map[string]string{"typo": "pool"},
		}
		c.ExpectActionableError("POST", "/v1/remotes/far/backups/ship", ship, "cannot be renamed")
		// A pool rename takes precedence over DstStorPool, which applies to all other volumes.
		ship.StorPoolRename, ship.DstStorPool = map[string]string{"pool": "pool"}, "nosuch"
		rcs := c.Must("POST", "/v1/remotes/far/backups/ship", ship)
		if b := awaitShipment(t, c, rcs[0].ObjRefs["Snapshot"]); !b.Success {
			t.Fatalf("shipping: %+v", b)
		}
		c.ExpectData("copy", "before", "n3")
	})
}

// TestPeriodicSnapshotShipping checks that the SnapshotShipping/* properties keep the newest snapshots on the
// target node, that ZFS pools ship incrementally, and that an invalid target node raises an alert.
func TestPeriodicSnapshotShipping(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := zfsClusterWithRemote(t)
		defer c.Close()
		set := func(key, value string) {
			c.Must("PUT", "/v1/resource-definitions/aa",
				map[string]any{"override_props": map[string]string{"SnapshotShipping/" + key: value}})
		}
		set("Keep", "2")
		set("RunEvery", "2")
		set("TargetNode", "nope")
		time.Sleep(time.Minute)
		if causes := backupAlertCauses(c); !strings.Contains(causes, "SnapshotShipping/TargetNode") {
			t.Errorf("alert for an invalid target node = %q", causes)
		}
		set("TargetNode", "n3")
		time.Sleep(4 * time.Minute)
		c.WriteData("n3", "later")
		time.Sleep(4 * time.Minute)
		set("RunEvery", "0")
		shipped := cluster.Get[[]v1.Snapshot](c, "/v1/view/snapshots?nodes=n3")
		pruned := len(shipped) == 2 && c.World().Snapshots.Len() == 3
		if !pruned || shipped[1].Props["BackupShipping/Target/BaseSnapshot"] != shipped[0].Name ||
			backupAlertCauses(c) != "" {
			t.Fatalf("%d snapshots in total, on the target: %+v; alerts: %s",
				c.World().Snapshots.Len(), shipped, backupAlertCauses(c))
		}
		c.Must("POST", "/v1/resource-definitions/aa/snapshot-restore-resource/"+shipped[1].Name,
			c.NewRestoreTarget("back"))
		c.AwaitDisks("back", map[string]string{"n3": "UpToDate"})
		c.ExpectData("back", "later", "n3")
		c.Must("DELETE", "/v1/resource-definitions/back", nil)
		for _, s := range shipped {
			c.Must("DELETE", "/v1/resource-definitions/aa/snapshots/"+s.Name, nil)
		}
		time.Sleep(20 * time.Minute)
		expectEmptyZpool(t, c)
	})
}
