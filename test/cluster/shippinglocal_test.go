package cluster

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
)

// TestShippedWithinTheCluster: a remote with the cluster's own id needs no token and no network.
func TestShippedWithinTheCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := snapshotted(t, nil)
		defer c.Close()
		if rcs := c.Must("POST", "/v1/remotes/linstor", v1.LinstorRemote{RemoteName: "far", URL: "127.0.0.1", ClusterID: c.World().Props()["Cluster/LocalID"]}); len(rcs) != 1 {
			t.Errorf("creating the remote: %+v", rcs)
		}
		ship := v1.BackupShip{SrcRscName: "aa", DstRscName: "copy", DstNodeName: "n3", StorPoolRename: map[string]string{"typo": "pool"}}
		backupRefused(t, c, "POST", "/v1/remotes/far/backups/ship", ship, "cannot be renamed")
		// A rename takes precedence over the pool for all other volumes.
		ship.StorPoolRename, ship.DstStorPool = map[string]string{"pool": "pool"}, "nosuch"
		rcs := c.Must("POST", "/v1/remotes/far/backups/ship", ship)
		if b := sent(t, c, rcs[0].ObjRefs["Snapshot"]); !b.Success {
			t.Fatalf("shipping: %+v", b)
		}
		reading(t, c, "copy", "before", "n3")
	})
}

// TestShippedPeriodically: the properties SnapshotShipping/* keep the newest snapshots on the target
// node, incrementally also in ZFS pools, and a wrong node needs somebody.
func TestShippedPeriodically(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := onZFS(t)
		defer c.Close()
		set := func(key, value string) {
			c.Must("PUT", "/v1/resource-definitions/aa", map[string]any{"override_props": map[string]string{"SnapshotShipping/" + key: value}})
		}
		set("Keep", "2")
		set("RunEvery", "2")
		set("TargetNode", "nope")
		time.Sleep(time.Minute)
		if why := backupNeeds(c); !strings.Contains(why, "SnapshotShipping/TargetNode") {
			t.Errorf("a wrong node says %q", why)
		}
		set("TargetNode", "n3")
		time.Sleep(4 * time.Minute)
		put(t, c, "n3", "later")
		time.Sleep(4 * time.Minute)
		set("RunEvery", "0")
		shipped := Get[[]v1.Snapshot](c, "/v1/view/snapshots?nodes=n3")
		if len(shipped) != 2 || c.World().Snapshots.Len() != 3 || shipped[1].Props["BackupShipping/Target/BaseSnapshot"] != shipped[0].Name || backupNeeds(c) != "" {
			t.Fatalf("of %d snapshots the target has %+v; %s", c.World().Snapshots.Len(), shipped, backupNeeds(c))
		}
		c.Must("POST", "/v1/resource-definitions/aa/snapshot-restore-resource/"+shipped[1].Name, empty(c, "back"))
		awaitDisks(t, c, "back", map[string]string{"n3": up})
		reading(t, c, "back", "later", "n3")
		c.Must("DELETE", "/v1/resource-definitions/back", nil)
		for _, s := range shipped {
			c.Must("DELETE", "/v1/resource-definitions/aa/snapshots/"+s.Name, nil)
		}
		time.Sleep(20 * time.Minute)
		zpoolIsEmpty(t, c)
	})
}
