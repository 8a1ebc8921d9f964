package snapshot_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// TestRollbackOfGrownVolume checks that the snapshot's DRBD metadata does not appear in the middle of the volume.
// The simulated hosts destroy the data if too much is zeroed.
func TestRollbackOfGrownVolume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const definition = "/v1/resource-definitions/data"
		c, disks := clustertest.WithThreeReplicas(t, 3)
		defer c.Close()
		c.WriteData("n1", "old")
		c.Must("POST", definition+"/snapshots", v1.Snapshot{Name: "small"})
		c.Must("PUT", definition+"/volume-definitions/0", v1.VolumeDefinitionModify{SizeKiB: new(int64(2 << 20))})
		c.WriteData("n1", "new")
		time.Sleep(time.Minute) // simulated time
		c.Node("n1").Machine.ForgetCommands()
		c.Must("POST", definition+"/snapshot-rollback/small", nil)
		c.AwaitDisks("data", disks)
		c.ExpectReads("old", "n1", "n2", "n3")
		if !slices.ContainsFunc(c.Node("n1").Machine.Commands(), func(r simhost.Record) bool {
			return slices.Contains(r.Argv, "seek=1073741824")
		}) {
			t.Error("the old metadata was not zeroed")
		}
	})
}
