package deletion_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// clusterWithOneUpToDateReplica returns a cluster with diskful replicas on n1 and n3 and a diskless replica
// on n2. Only n1 has the latest write, because n3 has lost power.
func clusterWithOneUpToDateReplica(t *testing.T) *clustertest.Cluster {
	t.Helper()
	c := clustertest.WithDisklessReplica(t, "n2")
	c.WriteData("n1", "old")
	time.Sleep(time.Minute) // simulated time
	c.Node("n3").Stop()
	c.Node("n3").Machine.PowerLoss(-1)
	c.WriteData("n1", "new")
	time.Sleep(time.Minute) // simulated time
	return c
}

// expectEntry checks that a response has an entry that contains the given message and cause.
func expectEntry(t *testing.T, resp []v1.ApiCallRc, message, cause string) {
	t.Helper()
	if !slices.ContainsFunc(resp, func(rc v1.ApiCallRc) bool {
		return strings.Contains(rc.Message, message) && strings.Contains(rc.Cause, cause)
	}) {
		t.Errorf("the response has no entry with message %q and cause %q: %+v", message, cause, resp)
	}
}

// TestLastUpToDateReplicaDeletionIsDeferred deletes the only replica with the latest data while its peer is
// offline. The request must report immediately that the deletion is waiting, and the deletion must resume
// once the peer has the data.
func TestLastUpToDateReplicaDeletionIsDeferred(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clusterWithOneUpToDateReplica(t)
		defer c.Close()
		start := time.Now()
		resp := c.Must("DELETE", "/v1/resource-definitions/data/resources/n1?wait=5m", nil)
		expectEntry(t, resp, "The deletion is deferred: no other replica of volume 0", "'n3'")
		expectEntry(t, resp, "is still in progress", "no remaining replica is connected")
		if elapsed := time.Since(start); elapsed > 10*time.Second {
			t.Errorf("the request took %s", elapsed)
		}
		time.Sleep(time.Minute) // simulated time
		c.ExpectReads("new", "n2")
		if d, _ := c.World().Definitions.Get("data"); d.Props["DrbdOptions/Resource/quorum"] != "majority" {
			t.Errorf("the replica no longer counts toward quorum: %v", d.Props)
		}
		c.Node("n3").Start(c.Logger())
		time.Sleep(10 * time.Minute) // simulated time
		c.ExpectReads("new", "n2", "n3")
		if r, exists := c.World().Resources.Get("data", "n1"); exists {
			t.Errorf("the replica was not deleted: %+v", r)
		}
	})
}

// TestDeactivateLastUpToDateReplicaWarns checks that deactivating the only replica with the latest data
// returns a warning.
func TestDeactivateLastUpToDateReplicaWarns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clusterWithOneUpToDateReplica(t)
		defer c.Close()
		expectEntry(t, c.Must("POST", "/v1/resource-definitions/data/resources/n1/deactivate?wait=1s", nil),
			"is being deactivated", "'n3'")
	})
}

// TestAllReplicasDeletedOneByOne checks that a deletion does not wait for offline replicas that are being
// deleted too.
func TestAllReplicasDeletedOneByOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clusterWithOneUpToDateReplica(t)
		defer c.Close()
		for _, n := range []string{"n1", "n2", "n3"} {
			c.Must("DELETE", "/v1/resource-definitions/data/resources/"+n+"?wait=1m", nil)
		}
		time.Sleep(time.Minute) // simulated time
		if r, exists := c.World().Resources.Get("data", "n1"); exists {
			t.Errorf("the replica was not deleted: %+v", r)
		}
	})
}

// TestNewestReplicaLostWhileOlderIsOffline loses the node with the latest data while the only other diskful
// replica, which is older, is offline. The diskless node has seen the newer data, so it rejects the older
// replica until DRBD is taken down and up again on the diskless node.
func TestNewestReplicaLostWhileOlderIsOffline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clusterWithOneUpToDateReplica(t)
		defer c.Close()
		n1 := c.Node("n1")
		n1.Stop()
		n1.Machine.PowerLoss(-1)
		time.Sleep(time.Minute) // simulated time
		c.Must("DELETE", "/v1/nodes/n1/lost", nil)
		time.Sleep(time.Minute) // simulated time
		c.Node("n3").Start(c.Logger())
		time.Sleep(10 * time.Minute) // simulated time
		if diagnosis := c.Diagnosis("data"); !diagnosis.Healthy {
			t.Errorf("doctor findings = %+v", diagnosis.Findings)
		}
		c.ExpectReads("old", "n2", "n3")
		if r, _ := c.World().Resources.Get("data", "n2"); r.DRBD.Restart || r.DRBD.RepairRequested != nil {
			t.Errorf("the repair request is still pending: %+v", r.DRBD)
		}
	})
}
