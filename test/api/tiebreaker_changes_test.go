package api

import (
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

const thirdPath = dataPath + "/resources/n3"

// withTiebreaker runs a test on the resource "data", which has disks on n1 and n2 and its tiebreaker on n3.
func withTiebreaker(t *testing.T, test func(*testing.T, *clustertest.Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.DefineResource("data", nil)
		c.Must("POST", dataPath+"/resources",
			[]v1.ResourceCreate{clustertest.ReplicaRequest("n1", "pool"), clustertest.ReplicaRequest("n2", "pool")})
		time.Sleep(2 * time.Minute) // simulated time
		test(t, c)
	})
}

var intoClient = v1.ToggleDiskRequest{Operation: "INTO_DRBD_CLIENT"}

func TestNeededVoteCannotBecomeAClient(t *testing.T) {
	withTiebreaker(t, func(t *testing.T, c *clustertest.Cluster) {
		const want = "need the quorum vote of this replica: n2"
		client := clustertest.ReplicaRequest("n3", "DfltDisklessStorPool")
		client.DRBDClient = true
		c.Network.Isolate("n1")
		time.Sleep(time.Minute) // simulated time
		c.ExpectRejected("PUT", thirdPath, v1.ResourceModify{DRBDClient: new(true)}, want)
		c.ExpectRejected("POST", thirdPath, client, want)
		c.ExpectRejected("PUT", thirdPath+"/toggle-disk", intoClient, want)
		c.WriteData("n2", "newer")
		c.Network.HealAll()
		time.Sleep(time.Minute) // simulated time
		c.Must("PUT", thirdPath, v1.ResourceModify{DRBDClient: new(true)})
	})
}

func TestNeededDiskCannotBecomeAClient(t *testing.T) {
	withTiebreaker(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Must("PUT", thirdPath+"/toggle-disk/diskful/pool", nil)
		time.Sleep(5 * time.Minute) // simulated time
		c.Network.Isolate("n1")
		time.Sleep(time.Minute) // simulated time
		c.ExpectRejected("PUT", thirdPath+"/toggle-disk", intoClient, "need the quorum vote of this replica: n2")
	})
}

func TestDeletingTheSourceEndsALiveMigration(t *testing.T) {
	withTiebreaker(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Must("POST", thirdPath+"/make-available", nil)
		c.HoldOpen("n3")
		c.Must("POST", dataPath+"/resources/n1/make-available", v1.ResourceMakeAvailable{AutoManageDualPrimary: true})
		c.HoldOpen("n1")
		c.Node("n3").Machine.Release(clustertest.DRBDDevice)
		c.Must("DELETE", thirdPath, nil)
		time.Sleep(time.Minute) // simulated time
		if c.Node("n3").Machine.HoldOpen(clustertest.DRBDDevice) == nil {
			t.Error("n3 can still be Primary together with n1")
		}
	})
}

func TestMakeAvailableWithLayersAddsADisk(t *testing.T) {
	withTiebreaker(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Must("POST", thirdPath+"/make-available", v1.ResourceMakeAvailable{
			Diskful: true, LayerList: []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage}})
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
	})
}
