package lifecycle_test

import (
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

func TestReplicaWithoutQuorumIsCopiedOnlyIfNamed(t *testing.T) {
	const path = "/v1/resource-definitions/data"
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.CreateS3Remote()
		c.Spawn("three", "data")
		c.WriteData("n1", "old")
		c.Network.Isolate("n3")
		time.Sleep(time.Minute) // simulated time
		c.WriteData("n1", "latest")
		rcs := c.Must("POST", path+"/snapshots", v1.Snapshot{Name: "majority"})
		clustertest.ExpectWarning(t, rcs, "without node 'n3'")

		c.Node("n1").Stop()
		c.Node("n2").Stop()
		time.Sleep(time.Minute)
		c.ExpectRejected("POST", path+"/snapshots", v1.Snapshot{Name: "stale"}, "no quorum")
		c.ExpectRejected("POST", path+"/clone", map[string]any{"name": "copy"}, "no quorum")
		c.ExpectRejected("POST", clustertest.BackupsPath, v1.BackupCreate{RscName: "data"}, "no quorum")
		rcs = c.Must("POST", path+"/snapshots", v1.Snapshot{Name: "rescue", Nodes: []string{"n3"}})
		clustertest.ExpectWarning(t, rcs, "may lack the latest writes")
		rcs = c.Must("POST", path+"/snapshot-restore-resource/rescue", c.NewRestoreTarget("rescued"))
		clustertest.ExpectWarning(t, rcs, "may contain damaged blocks")
		for _, want := range [][3]string{{"n1", "majority", "latest"}, {"n3", "rescue", "old"}} {
			if got := c.SnapshotData(want[0], "data", want[1]); got != want[2] {
				t.Errorf("the snapshot has %q, want %q", got, want)
			}
		}
	})
}
