package deletion_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// singleReplicaCluster returns a two-node cluster with resource "data" on n1 only.
func singleReplicaCluster(t *testing.T) *clustertest.Cluster {
	t.Helper()
	c := clustertest.WithDRBD(t, 2)
	c.CreateSingleReplicaGroup()
	c.Spawn("one", "data")
	c.AwaitDisks("data", map[string]string{"n1": "UpToDate"})
	return c
}

// TestOnlyUpToDateReplicaIsNotDeleted checks that the only UpToDate replica cannot be deleted while another
// replica is still syncing from it.
func TestOnlyUpToDateReplicaIsNotDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := singleReplicaCluster(t)
		defer c.Close()
		c.WriteData("n1", "only here")
		c.Network.HoldResync(true)
		c.Must("POST", "/v1/resource-definitions/data/resources/n2?wait=1s", v1.ResourceCreate{Resource: &v1.Resource{
			Props: map[string]string{"StorPoolName": "pool"}}})
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "Inconsistent"})
		status, body := c.Call("DELETE", "/v1/resource-definitions/data/resources/n1", nil)
		if status < 400 || !strings.Contains(string(body), "'n2' is not up to date") {
			t.Fatalf("deleting the only UpToDate replica returned %d %s", status, body)
		}
		c.Network.HoldResync(false)
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
		c.Must("DELETE", "/v1/resource-definitions/data/resources/n1", nil)
		// The very last replica can be deleted on request.
		c.Must("DELETE", "/v1/resource-definitions/data/resources/n2", nil)
	})
}

// TestReplicaBlockingReattachCanBeDeleted covers a volume whose disk on n1 stays detached because of a peer,
// n2, that never had its data. The replica on n2 can be deleted, as the status message advises. For that, the
// second volume on n1 must count as UpToDate, although n1's replica as a whole has not been ready since the
// disk failure.
func TestReplicaBlockingReattachCanBeDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := singleReplicaCluster(t)
		defer c.Close()
		c.WriteData("n1", "word")
		c.Node("n1").DRBD.FailDisk("data", 0)
		time.Sleep(time.Minute) // simulated time
		for _, change := range []string{"deactivate", "activate"} {
			c.Must("POST", "/v1/resource-definitions/data/resources/n1/"+change, nil)
		}
		c.Must("POST", "/v1/resource-definitions/data/resources/n2?wait=5s",
			v1.ResourceCreate{Resource: &v1.Resource{Props: map[string]string{"StorPoolName": "pool"}}})
		c.Must("POST", "/v1/resource-definitions/data/volume-definitions?wait=5s",
			v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 4096}})
		c.Must("PUT", "/v1/resource-definitions/data/resources/n1?wait=5s",
			v1.ResourceModify{DeleteProps: []string{"DrbdOptions/SkipDisk"}})
		time.Sleep(time.Minute) // simulated time
		if st, ok := c.World().ResourceStatus.Get("data", "n1"); !ok ||
			!strings.Contains(st.Activity, "stays detached") {
			t.Fatalf("the disk was reattached: %+v", st)
		}
		c.Must("DELETE", "/v1/resource-definitions/data/resources/n2", nil)
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate"})
		if got := c.Node("n1").DRBD.Inspect("data", 0).Data; got != "word" {
			t.Errorf("the reattached disk has %q", got)
		}
	})
}
